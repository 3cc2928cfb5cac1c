/// Elements that most composed resources have.
extension JSONObject {
    /// A Coding.
    package static func coding(_ system: String, _ code: String, _ display: String? = nil) -> Self {
        JSONObject(["system": system, "code": code, "display": display])
    }

    /// A CodeableConcept of one coding, whose display is also its text.
    package static func concept(_ system: String, _ code: String, _ display: String? = nil) -> Self
    {
        JSONObject(["coding": [coding(system, code, display)], "text": display])
    }

    /// A Reference to `Type/id`, or to the `fullUrl` of another entry.
    package static func reference(_ target: String, display: String? = nil) -> Self {
        JSONObject(["reference": target, "display": display])
    }

    /// A transaction entry that creates a resource. The members follow its `resourceType`.
    package static func creating(_ type: String, _ members: Self, fullURL: String? = nil) -> Self {
        var resource = JSONObject(["resourceType": type])
        resource.add(contentsOf: members)
        return JSONObject([
            "fullUrl": fullURL, "resource": resource,
            "request": JSONObject(["method": "POST", "url": type]),
        ])
    }

    /// A transaction entry that replaces `Type/id`, unless its version differs from `etag`.
    package static func updating(
        _ reference: String, with resource: some JSONWritable, etag: String
    ) -> Self {
        JSONObject([
            "resource": resource,
            "request": JSONObject(["method": "PUT", "url": reference, "ifMatch": etag]),
        ])
    }

    /// A transaction entry that writes a resource under a given id.
    package static func putting(_ type: String, id: String, _ members: Self, etag: String? = nil)
        -> Self
    {
        var resource = JSONObject(["resourceType": type, "id": id])
        resource.add(contentsOf: members)
        return JSONObject([
            "resource": resource,
            "request": JSONObject(["method": "PUT", "url": "\(type)/\(id)", "ifMatch": etag]),
        ])
    }
}
