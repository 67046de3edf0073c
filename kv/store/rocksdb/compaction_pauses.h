#pragma once

#include <rocksdb/listener.h>

#include <functional>
#include <memory>

namespace cairn::kv {

// Pauses automatic compactions while writes queue and `is_urgent` returns false. Their threads keep the
// normal priority, because they could not regain it under a backlog.
std::shared_ptr<rocksdb::EventListener> MakeCompactionPauses(std::function<bool()> is_urgent);

}  // namespace cairn::kv
