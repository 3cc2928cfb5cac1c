/// Reads FHIR XML for a load. The caller supplies it, so that this library needs no libxml2.
package protocol XMLConverter: SendableMetatype {
    /// Whether the first bytes of a file have a root element in FHIR's namespace.
    static func recognises(_ head: [UInt8]) -> Bool

    /// The resource as JSON.
    static func json(_ xml: [UInt8]) throws -> [UInt8]
}

extension XMLConverter {
    /// Leaves room for a licence in a comment above the root element.
    static var headBytes: Int { 64 << 10 }

    static func json(_ xml: [UInt8], of path: String) throws(ClientError) -> [UInt8] {
        do { return try json(xml) } catch {
            throw .file(path: path, cause: "\(error); --as-document stores the file as it is")
        }
    }
}
