import Contracts

/// etcd's client URLs as people write them.
package enum EtcdEndpoints {
    /// The URLs in the ledger's form: lower case, without blanks or a final slash, each once.
    ///
    /// - Throws: `CommandFailure` with status 2.
    package static func parse(_ texts: [String]) throws -> [String] {
        var endpoints = [String]()
        for text in texts {
            var url = text.lowercased().drop(while: \.isWhitespace)
            while url.last?.isWhitespace == true || url.last == "/" { url.removeLast() }
            guard Consensus.isEndpoint(String(url)) else {
                // Do not echo the URL, which may contain a password.
                throw CommandFailure.usage(
                    "etcd endpoint \(endpoints.count + 1) is not of the form https://host:port",
                    hint: "separate URLs with commas, and leave out paths and user names")
            }
            if !endpoints.contains(String(url)) { endpoints.append(String(url)) }
        }
        guard endpoints.count <= Consensus.endpointsMax else {
            throw CommandFailure.usage(
                "there are more than \(Consensus.endpointsMax) etcd endpoints",
                hint: "name the client URL of each etcd member once")
        }
        return endpoints
    }
}
