import FHIR

@testable import EPCIS
@testable import NodeTestSupport

/// An event whose ID is `urn:test:NAME`, on a day of March 2026.
func event(_ name: String, day: Int = 1, type: String = "ObjectEvent", _ fields: String) -> String {
    """
    {"type":"\(type)","eventID":"urn:test:\(name)","eventTimeZoneOffset":"+00:00",
     "eventTime":"2026-03-\(day < 10 ? "0" : "")\(day)T12:00:00Z",\(fields)}
    """
}

/// The fields of an event that observes one item.
func observing(_ serial: some CustomStringConvertible) -> String {
    #""action":"OBSERVE","epcList":["urn:epc:id:sgtin:0614141.107346.\#(serial)"]"#
}

func document(_ events: [String], namespace: String = "https://example.com/ns/") -> String {
    """
    {"@context":["\(LinkedDataContext.standard)",{"ex":"\(namespace)"}],"type":"EPCISDocument",
     "schemaVersion":"2.0","creationDate":"2026-03-01T00:00:00Z",
     "epcisBody":{"eventList":[\(events.joined(separator: ","))]}}
    """
}

extension TestReply {
    var events: [JSONView] {
        get throws {
            try json.values(at: ["epcisBody", "queryResults", "resultsBody", "eventList"])
        }
    }
}

extension TestPerson {
    /// The names of the events on all pages of a query.
    func eventNames(_ query: String) async throws -> [String] {
        var names: [String] = []
        var next: String? = "/epcis/" + query
        while let target = next {
            let reply = try await get(target)
            guard reply.status == 200 else { return [reply.text] }
            names += try reply.events.map { String(($0["eventID"]?.string ?? "").dropFirst(9)) }
            next = reply.header("link").map { String($0.cut(at: ">").first.dropFirst()) }
        }
        return names
    }

    @discardableResult
    func capture(_ json: String, _ behaviour: String = "rollback") async throws -> TestReply {
        try await post(
            "/epcis/capture", json: json, headers: ["GS1-Capture-Error-Behaviour": behaviour])
    }
}
