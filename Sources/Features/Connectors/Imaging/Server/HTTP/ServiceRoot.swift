import CairnKit

/// The URL that links in a response begin with, where the operator has stated none. Like `Host`,
/// the fields that it is made of affect only the response to the client that sent them.
enum ServiceRoot {
    /// - Parameters:
    ///   - origin: the scheme, and the request's `Host`.
    ///   - port: where the node listens; 0 if the system chose it.
    static func url(origin: String, fields: HTTPFields, port: Int) -> String {
        func field(_ name: String) -> Substring? {
            HTTPField.Name(name).flatMap { fields[$0] }?.prefix { $0 != "," }
        }
        let forwarded = field("Forwarded")?.lowercased().filter { $0 != " " && $0 != "\"" }
            .split(separator: ";").first { $0.hasPrefix("host=") }?.dropFirst("host=".count)
        if let host = forwarded ?? field("X-Forwarded-Host"), !host.isEmpty,
            host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-._:[]".contains($0)) })
        {
            return origin.prefix { $0 != ":" } + "://" + host
        }
        // dicomweb-client leaves the port out of Host.
        let isProxied = ["Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Proto"]
            .contains { field($0) != nil }
        let hasPort = origin.split(separator: ":").last?.allSatisfy(\.isNumber) == true
        return isProxied || hasPort || [0, 80].contains(port) ? origin : "\(origin):\(port)"
    }
}
