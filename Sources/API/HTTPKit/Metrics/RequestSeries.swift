import FHIR
import Synchronization

/// The instruments of requests of one kind, looked up by name once.
final class RequestSeries: Sendable {
    /// The labels of a request. All have a fixed set of values, except the status, which the
    /// registry's series limit bounds.
    struct Kind: Hashable, Sendable {
        let pattern: String
        let method: String
        let status: Int
    }

    struct Instruments: Sendable {
        let count: CounterInstrument
        let seconds: HistogramInstrument
        let bytesIn: CounterInstrument
        let bytesOut: CounterInstrument
        /// The encoded log fields that are the same for all requests of this kind.
        let logged: (method: [UInt8], routeAndStatus: [UInt8])
    }

    private let metrics: PrometheusRegistry
    private let known = Mutex<[Kind: Instruments]>([:])

    init(_ metrics: PrometheusRegistry) { self.metrics = metrics }

    /// The instruments of a kind.
    func instruments(_ kind: Kind) -> Instruments {
        if let found = known.withLock({ $0[kind] }) { return found }
        let route = [("route", kind.pattern), ("method", kind.method)]
        var method = JSONWriter()
        var end = JSONWriter()
        method.member("method", kind.method)
        end.member("route", kind.pattern)
        end.key("status")
        end.integer(kind.status)
        let made = Instruments(
            count: metrics.counter(
                "cairn_http_requests_total", route + [("status", String(kind.status))]),
            seconds: metrics.histogram(
                "cairn_http_request_seconds", route, bounds: HistogramInstrument.secondsBounds),
            bytesIn: metrics.counter("cairn_http_request_bytes_total"),
            bytesOut: metrics.counter("cairn_http_response_bytes_total"),
            logged: (method.bytes, end.bytes))
        known.withLock { known in
            if known.count < GatewayLimits.metricSeriesMax { known[kind] = made }
        }
        return made
    }
}
