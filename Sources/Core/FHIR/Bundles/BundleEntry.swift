/// `Bundle.entry.request`.
package struct BundleRequest: Sendable {
    /// The methods that FHIR allows in a bundle.
    package enum Method: String, Sendable {
        case get = "GET"
        case head = "HEAD"
        case post = "POST"
        case put = "PUT"
        case delete = "DELETE"
        case patch = "PATCH"
    }

    /// The method.
    package let method: Method
    /// As written.
    package let url: String
    /// What method and url together ask for.
    package let interaction: Interaction
    /// As written, such as `W/"3"`.
    package let ifMatch: String?
    /// As written, for a conditional read.
    package let ifNoneMatch: String?
    /// The query of a conditional create, without a leading `?` or `Type?`.
    package let ifNoneExist: String?
}

/// One entry of a bundle.
package struct BundleEntry: Sendable {
    /// Its position in the bundle.
    package let index: Int
    /// As written; references inside the bundle may equal it.
    package let fullUrl: String?
    /// Its `range` is the resource's exact place in the bundle's bytes.
    package let resource: JSONView?
    /// Nil if the entry has no request or an invalid one; see `problem`.
    package let request: BundleRequest?
    /// Why a batch entry is invalid. In a transaction it is thrown instead.
    package let problem: Issue?

    /// The same entry with another resource: the result of its patch.
    package func with(resource: JSONView) -> BundleEntry {
        BundleEntry(
            index: index, fullUrl: fullUrl, resource: resource, request: request, problem: problem)
    }
}
