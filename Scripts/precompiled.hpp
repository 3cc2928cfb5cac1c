// The standard headers of BoringSSL, which swift-crypto and swift-nio-ssl each compile a copy of.
// Parsing them again for each of its 500 files would take longer than compiling its own code.
#include <algorithm>
#include <array>
#include <atomic>
#include <bitset>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
