import FHIR
import FHIRXML

/// Implants and other equipment.
extension CDAReader {
    private static let equipmentSection = "46264-8"
    private static let udiRoot = "2.16.840.1.113883.3.3719"
    /// Word prefixes in a procedure's name that indicate an insertion.
    private static let insertions = [
        "implant", "insert", "placement", "replacement", "arthroplast",
    ]
    private static let removals = ["remov", "explant", "retriev"]

    /// Adds the products of a procedure or a supply. Returns whether there were any.
    func addDevices(of node: XMLTree, _ context: Context) -> Bool {
        let roles = node.all("participant").compactMap { $0["participantRole"] }
            .filter { $0["playingDevice"] != nil || $0.has(.productInstance) }
        guard !roles.isEmpty else { return false }
        let status = deviceStatus(node, context)
        let organizers = Dictionary(node.related(.udiOrganizer).map { (Self.udi($0), $0) }) {
            first, _ in first
        }
        var context = context
        context.comments = []
        let count = document.resources.count
        let isDone = !node.isNegated && !["cancelled", "new"].contains(node.status)
        let site = concept(node["targetSiteCode"])
        let since = onset(node)
        for role in roles {
            reporting(role, context) {
                guard isDone else {
                    throw DocumentError("the device was not implanted or supplied")
                }
                guard let status = status ?? Self.udi(role).map({ _ in "unknown" }) else {
                    throw DocumentError("nothing says that the device stays with the patient")
                }
                let details =
                    organizers[Self.udi(role)] ?? (roles.count == 1 ? organizers[nil] : nil)
                let device = try device(role, details, status: status)
                var reference = try add(device, role, context)
                reference.set("display", device["type"]?.label ?? Self.udi(role) ?? "Device")
                // The DeviceUseStatement holds the date and the body site. It is written only for
                // an active device, because its status cannot be unknown.
                guard device["status"]?.string == "active" else { return }
                let use = JSONValue.element([
                    "resourceType": "DeviceUseStatement", "status": "active", "device": reference,
                    "timingDateTime": since, "bodySite": site,
                ])
                try add(use, role, context)
            }
        }
        return document.resources.count > count
    }

    /// `nil` for what may be an instrument, such as an endoscope.
    private func deviceStatus(_ node: XMLTree, _ context: Context) -> String? {
        if node.status == "nullified" { return "entered-in-error" }
        let words = [concept(node["code"])?.label, node["code"]?.attribute("displayName")]
            .flatMap { $0?.lowercased().split { !$0.isLetter } ?? [] }
        let isInserted = words.contains { Self.insertions.contains(where: $0.hasPrefix) }
        // The product of a removal may be its instrument, or the replacement.
        if words.contains(where: { Self.removals.contains(where: $0.hasPrefix) }) {
            return words.contains(where: { $0 == "and" || $0 == "with" }) ? "unknown" : "inactive"
        }
        guard context.sectionCode == Self.equipmentSection || node.name == "supply" || isInserted
        else { return nil }
        // An end on a later day may be the end of the device's use.
        let days = ["low", "high"].map {
            node["effectiveTime"]?[$0]?.attribute("value")?.prefix(8)
        }
        let mayBeOver = days[1] != nil && days[1] != days[0]
        return [nil, "completed", "active"].contains(node.status) && !mayBeOver
            ? "active" : "unknown"
    }

    private static func udi(_ node: XMLTree) -> String? {
        node.all("id").first { $0.attribute("root") == udiRoot && $0.nullFlavor == nil }?
            .attribute("extension")
    }

    private func device(_ role: XMLTree, _ organizer: XMLTree?, status: String) throws -> JSONValue
    {
        let model = role.at("playingDevice/manufacturerModelName")?.words
        let type = concept(role.at("playingDevice/code"), text: model)
        let udi = Self.udi(role)
        guard type != nil || udi != nil else { throw DocumentError("it names no device") }
        let observations = organizer?.statements(in: "component").filter(\.isAsserted) ?? []
        // By the code of the NCI Thesaurus.
        func value(_ code: String) -> XMLTree? {
            observations.first { $0["code"]?.code == code }?["value"]
        }
        // By GS1's application identifier, as in (01)00000000000017(21)SN42.
        func part(_ key: String) -> String? {
            udi?.split(separator: "(").first { $0.hasPrefix(key + ")") }.map {
                String($0.dropFirst(key.count + 1))
            }
        }
        let state = value("C160939")
        let stated = state?.code.map {
            ["C45329": "active", "C154407": "inactive"][$0] ?? "unknown"
        }
        let carrier = JSONValue.element([
            "deviceIdentifier": part("01") ?? value("C101722")?.attribute("extension"),
            "carrierHRF": udi,
        ])
        return JSONValue.element([
            "resourceType": "Device", "type": type, "udiCarrier": [carrier],
            "status": status == "entered-in-error" ? status : stated ?? status,
            "statusReason": [concept(state)],
            "manufacturer": text(value("C54131")) ?? role.at("scopingEntity/desc")?.words,
            "deviceName": [
                text(value("C71898")).map {
                    JSONValue.element(["name": $0, "type": "udi-label-name"])
                }
            ],
            "modelNumber": text(value("C99285")) ?? model, "partNumber": text(value("C99286")),
            "lotNumber": part("10") ?? text(value("C101672")),
            "serialNumber": part("21") ?? text(value("C101671")),
            "distinctIdentifier": text(value("C113843")),
            "manufactureDate": detail("date of manufacture", of: role) {
                try time(value("C101669"))
            },
            "expirationDate": detail("expiry", of: role) { try time(value("C101670")) },
            "safety": [concept(value("C106044")), concept(value("C160938"))],
        ])
    }
}
