// The light set plus gRPC, Protobuf and etcd's messages, which cost seconds to parse.
#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/generated_message_bases.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message.h>
#include <google/protobuf/reflection_ops.h>
#include <google/protobuf/wire_format.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/support/async_unary_call.h>
#include <grpcpp/support/client_callback.h>
#include <grpcpp/support/method_handler.h>

#include "cmake/pch_light.h"
#include "etcd/rpc.pb.h"
