cairn_integration_test(differential)
cairn_integration_test(differential_tls LONG)
# Without servers: that the comparison can fail, and the rest of it.
cairn_integration_test(differential_compare)
cairn_integration_test(differential_parts)
