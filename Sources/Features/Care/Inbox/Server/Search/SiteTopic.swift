import CairnKit

/// The trigger of a SubscriptionTopic, which the R5 Backport stores in R4 as a Basic resource.
struct SiteTopic: Codable, Equatable, Sendable {
    let url: String
    var interactions = ["create", "update"]
    /// The queries for the new version and the one before it.
    var current = ""
    var previous: String?
    /// Whether a new resource passes the test of its previous version.
    var passesOnCreate = true
}

extension SubscriptionSearch {
    /// Copies the trigger of its topic, so that no later edit changes what a receiver is sent.
    mutating func resolveTopic(_ reader: RecordReader) async throws {
        guard var topic else { return }
        func problem(_ hint: String) -> NodeError { SubscriptionDocument.problem("criteria", hint) }
        let definition = try await Self.definition(of: topic.url, reader)
        let triggers = definition.parts("resourceTrigger")
        guard triggers.count == 1, let resource = triggers[0].part("resource") else {
            throw problem("the topic needs exactly one resourceTrigger, with a resource")
        }
        let named = String(resource.trimmingPrefix("http://hl7.org/fhir/StructureDefinition/"))
        guard type.isEmpty || type == named else { throw problem("filter by \(named)") }
        let interactions = triggers[0].parts("supportedInteraction").compactMap(\.partValue)
        guard interactions.allSatisfy(topic.interactions.contains) else {
            throw problem("the topic's supportedInteraction must be create or update")
        }
        if !interactions.isEmpty { topic.interactions = interactions }
        if let criteria = triggers[0].parts("queryCriteria").first {
            topic.current = criteria.part("current").map { Self.split($0).query } ?? ""
            topic.previous = criteria.part("previous").map { Self.split($0).query }
            topic.passesOnCreate = criteria.part("resultForCreate") != "test-fails"
            let tests = ["current", "previous"].compactMap(criteria.part)
            guard tests.allSatisfy({ $0.contains("=") }),
                tests.count < 2 || criteria.part("requireBoth") == "true"
            else {
                throw problem(
                    "the topic's queryCriteria must be searches, and two need requireBoth")
            }
        } else if triggers[0].part("fhirPathCriteria") != nil {
            throw problem("give the topic queryCriteria; fhirPathCriteria are not evaluated")
        }
        let allowed = definition.parts("canFilterBy").compactMap { $0.part("filterParameter") }
        for pair in query.split(separator: "&")
        where !allowed.contains(String(pair.prefix { !":=".contains($0) })) {
            throw problem(
                allowed.isEmpty
                    ? "this topic takes no filter"
                    : "this topic can be filtered by " + allowed.joined(separator: ", "))
        }
        type = named
        self.topic = topic
    }

    private static func definition(of url: String, _ reader: RecordReader) async throws -> JSONView
    {
        let search = try SearchQuery(type: "Basic", parameters: [("code", "SubscriptionTopic")])
        let own = try await SearchMatcher(search, reader).matches([CopyMark.absent])
        var active = [String: JSONView]()
        try await reader.scan(own.sorted { $0.row.lastUpdatedMs < $1.row.lastUpdatedMs }) {
            let topic = try $0.parsed()
            if let url = topic.part("url"), topic.part("status") ?? "active" == "active" {
                active[url] = topic
            }
            return true
        }
        if let found = active[url] { return found }
        let known = SubscriptionDocument.Topic.allCases.map(\.rawValue) + active.keys.sorted()
        throw SubscriptionDocument.problem(
            "criteria",
            "use a search such as Observation?category=laboratory, or an active topic: "
                + known.joined(separator: ", "))
    }
}

extension JSONView {
    /// The cross-version extensions that stand for an element of SubscriptionTopic.
    fileprivate func parts(_ name: String) -> [JSONView] {
        (items("extension") + items("modifierExtension")).filter {
            $0["url"]?.string?.split(separator: ".").last == name[...]
        }
    }

    fileprivate func part(_ name: String) -> String? { parts(name).first?.partValue }
    fileprivate var partValue: String? { choiceValue?.value.scalarText }
}
