/// Transaction bundles and their entries.
///
/// ```swift
/// let bundle = JSONObject.transaction([
///     .creating("Patient", JSONObject(["active": true]), fullURL: url),
///     .updating("Task/1", with: task, etag: row.etag),
/// ])
/// ```
extension JSONObject {
    /// A Bundle of type `transaction`.
    package static func transaction(_ entries: [JSONObject]) -> Self {
        JSONObject(["resourceType": "Bundle", "type": "transaction", "entry": entries])
    }

    /// An entry with any request.
    package static func entry(
        _ method: String, _ url: String, resource: (any JSONWritable)? = nil,
        fullURL: String? = nil, ifMatch: String? = nil, ifNoneExist: String? = nil
    ) -> Self {
        let request = JSONObject([
            "method": method, "url": url, "ifMatch": ifMatch, "ifNoneExist": ifNoneExist,
        ])
        return JSONObject(["fullUrl": fullURL, "resource": resource, "request": request])
    }

    /// An entry that creates a resource of these members, unless the search `ifNoneExist` matches.
    package static func creating(
        _ type: String, _ members: Self, fullURL: String? = nil, ifNoneExist: String? = nil
    ) -> Self {
        entry(
            "POST", type, resource: resource(type, members), fullURL: fullURL,
            ifNoneExist: ifNoneExist)
    }

    /// An entry that writes a resource of these members under a given id.
    package static func putting(_ type: String, id: String, _ members: Self, etag: String? = nil)
        -> Self
    {
        updating("\(type)/\(id)", with: resource(type, id: id, members), etag: etag)
    }

    /// An entry that replaces `Type/id` with a whole resource, unless its version is not `etag`.
    package static func updating(
        _ reference: String, with resource: some JSONWritable, etag: String? = nil
    ) -> Self {
        entry("PUT", reference, resource: resource, ifMatch: etag)
    }
}
