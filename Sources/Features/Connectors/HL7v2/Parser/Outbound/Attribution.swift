/// Says which sender's records a generated message states, when it is sent among forwarded
/// originals.
///
/// A receiving Cairn node orders a sender's messages by that sender's clock, and lets a list end
/// only its own sender's items. It also identifies a record without a number by a key other than
/// Cairn's id. ZCS segments provide all three: the time, the sender and the key.
package struct Attribution: Sendable {
    struct Item: Hashable {
        let type, key, sender: String
        /// What the message calls it: its id, or a diagnosis's code.
        let name: String
    }

    /// MSH-3 and MSH-4 as `application^facility`, if they are not Cairn's.
    let sender: String?
    /// MSH-7 and EVN-2 of the original that it replaces.
    let times: [String]

    /// By resource type.
    package static let listSegments = [
        "AllergyIntolerance": "AL1", "Condition": "DG1", "Coverage": "IN1", "Procedure": "PR1",
    ]
}

extension OutboundMessage {
    /// Marks it as written for a sender, or for Cairn's own staff if that is `nil`.
    package mutating func attribute(to sender: String?, replacing original: HL7Message?) {
        let event = original?.type == "ADT" ? original?["EVN"] : nil
        let times = [original?.header[7], event?[2]].map { $0?.first ?? "" }
        attribution = Attribution(sender: sender, times: times)
        lists = Set(lists.map { "\(sender ?? "") \($0)" })
    }

    /// Notes the key and sender of a resource, and of those that it holds, if the message has them.
    package mutating func noteSenders(in value: FHIRValue) {
        for part in value.items + value.members.values { noteSenders(in: part) }
        guard let type = value["resourceType"]?.text, let id = value["id"]?.text,
            let key = value.identifiers(in: Draft.keySystem).first, value.isListed,
            lines.contains(where: {
                Attribution.listSegments[type].map($0.hasPrefix) ?? $0.contains(id)
            })
        else { return }
        let note = value.all("meta.extension").first {
            $0["url"]?.text == "urn:cairn:extension:source-sender"
        }
        guard let sender = note?["valueString"]?.text else { return }
        let name = type == "Condition" ? value.at("code.coding.code")?.text ?? id : id
        itemSenders.insert(Attribution.Item(type: type, key: key, sender: sender, name: name))
    }

    func attributionSegments(facility: String) -> [String] {
        guard let attribution else { return [] }
        let own = ["", "", "CAIRN^" + facility.uppercased()] + attribution.times
        return ([own] + itemSenders.map { [$0.type, $0.key, $0.sender, $0.name] })
            .map { joined(["ZCS"] + $0.map(encoding.escaped), "|") }.sorted()
    }
}

/// The ZCS segments of a received message.
package struct ReceivedAttribution: Sendable {
    /// The Cairn node that generated the message, as a sender.
    package let writer: String
    /// MSH-7 and EVN-2 of the original that it replaces; empty for a change by staff.
    package let sent, recorded: HL7Value
    /// By type and key, and by type and name.
    private var senders: [[String]: String] = [:]
    private var keys: [[String]: String] = [:]

    package init?(_ message: HL7Message) {
        guard message.header[21][2].text == "CAIRN" else { return nil }
        let segments = message.segments.filter { $0.name == "ZCS" }
        let sender = message.sender
        guard let own = segments.first(where: { $0[1].isEmpty }) else { return nil }
        writer = own[3].text
        sent = own[4]
        recorded = own[5]
        for segment in segments {
            let item = [segment[1].text, segment[2].text]
            // If two senders have the same item, the message's own sender takes precedence.
            if senders[item] != sender { senders[item] = segment[3].text }
            let name = [segment[1].text, segment[4].text]
            if keys[name] == nil || segment[3].text == sender { keys[name] = segment[2].text }
        }
    }

    /// `nil` unless it is of a type that lists have.
    package func sender(of item: Draft) -> String? {
        Attribution.listSegments[item.type].map { _ in
            senders[[item.type, item.key ?? ""]] ?? writer
        }
    }

    /// The drafts under the keys that the originals gave their records.
    package func rekeyed(_ drafts: [Draft]) -> [Draft] {
        let known = drafts.map { draft -> String? in
            let names =
                draft.type == "Condition"
                ? [draft.elements["code"]?.at("coding.code")?.text]
                : draft.ownIdentifiers.map { $0["value"]?.text }
                    + (draft.key ?? "").split(separator: "/").map { String($0) }
            return names.compactMap { keys[[draft.type, $0 ?? ""]] }.first
        }
        return zip(drafts, known).map { draft, key in
            var draft = draft
            if let key {
                // This includes an Observation that first came without the OBR that it has now.
                draft.key = key
                draft.parent = nil
                draft.reading = nil
            } else if let report = draft.parent {
                guard let old = drafts[report].key, let new = known[report] else { return draft }
                return draft.rekeyed(from: old, to: new)
            }

            return draft
        }
    }
}
