#include "cmd/cairnctl/output/printer.h"

namespace cairn::ctl {

std::string Printer::TxnOp(const pb::ResponseOp& op) const {
  if (op.has_response_range()) return Get(op.response_range());
  if (op.has_response_put()) return Put(op.response_put());
  if (op.has_response_delete_range()) return Del(op.response_delete_range());
  return op.has_response_txn() ? Txn(op.response_txn()) : "";
}

std::unique_ptr<Printer> MakePrinter(const PrinterOptions& options) {
  const bool hex_ids = options.hex && options.dialect == Dialect::kEtcd36;
  if (options.format == "simple" && options.pretty) return MakePrettyPrinter(options);
  if (options.format == "simple") return MakeSimplePrinter(options.hex, options.value_only, options.dialect);
  if (options.format == "fields") return MakeFieldsPrinter(options.dialect, hex_ids);
  if (options.format == "json") return MakeJsonPrinter(options.dialect, hex_ids);
  if (options.format == "jsonl") return MakeJsonLinesPrinter(options);
  if (options.format == "table") return MakeTablePrinter(options.dialect);
  if (options.format == "protobuf") return MakeProtobufPrinter();
  return nullptr;
}

}  // namespace cairn::ctl
