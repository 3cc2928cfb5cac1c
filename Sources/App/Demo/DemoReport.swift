import CairnKit
import SampleLogin

/// What the demo prints once it is ready.
struct DemoReport {
    typealias Node = (member: DemoMember, id: Int, arguments: [String])

    let layout: DemoLayout
    let members: [Node]
    /// Empty without etcd.
    let etcd: [DemoEtcdServer]
    /// An open prescription, and a pack in the pharmacy's stock for it.
    let prescription: (token: String, pack: String)?
    /// Only for the JSON line.
    let people: [DemoPerson]
    /// With etcd: logs the clinic's administrator in.
    let clinicLink: String?
    var abroad: (layout: DemoLayout, members: [Node], people: [DemoPerson])?

    /// Pads a member's name so that the text after it lines up.
    static func padded(_ name: String) -> String {
        let width = (DemoMember.sampled + DemoMember.further).map(\.name.count).max() ?? 0
        return name + String(repeating: " ", count: max(width - name.count, 0) + 2)
    }

    /// For a person at a terminal.
    var lines: [String] {
        var lines = [""]
        lines += members.map {
            "\(Self.padded($0.member.name)) \(layout.url($0.member))"
                + (layout.usesEtcd ? " (pid \($0.id))" : "")
        }
        lines += etcd.map { "\(Self.padded($0.name)) \($0.url) (pid \($0.id))" }
        if let ports = layout.connectorPorts {
            lines += [
                "",
                "The hospital takes HL7 v2 at 127.0.0.1:\(ports.mllp), "
                    + "and DICOM at 127.0.0.1:\(ports.dicom) as CAIRN.",
            ]
        }
        lines += ["", "Open \(layout.url(.hospital)) and choose a person to log in as."]
        if let other = abroad?.layout {
            lines += [
                "As Maren, make a pass for \(other.founder.name) under Travel.",
                "Enter its code as \(DemoUser.doctorAbroad.name) at \(other.url(other.founder))",
            ]
        }
        if layout.usesEtcd { return lines + failures }
        lines.append(
            "Cut and restore the clinic's link at \(layout.url(.clinic))\(SampleLink.path)")
        return lines + searches + connecting + dispensing + [
            "", "Ctrl-C stops \(layout.isBasic && abroad == nil ? "both" : "all").",
        ]
    }

    private func export(_ member: DemoMember, wallet: String? = nil) -> String {
        let wallet = Self.quoted(wallet ?? layout.wallet(member))
        return "  export CAIRN_SERVER=\(layout.url(member)) CAIRN_WALLET=\(wallet)"
    }

    private static func quoted(_ path: String) -> String {
        "'" + path.replacing("'", with: #"'\''"#) + "'"
    }

    /// Commands to paste after the searches, which give another program a token.
    private var connecting: [String] {
        guard let member = members.first?.member else { return [] }
        return [
            "", "Then connect a program of your own, with the secret that the first line prints:",
            "",
            "  cairn client service lab --role nurse --data \(Self.quoted(layout.data(member)))",
            #"  curl "$CAIRN_SERVER/oauth/token" -u lab:SECRET \"#,
            "    -d grant_type=client_credentials -d 'scope=system/*.rs'",
        ]
    }

    /// Commands to paste, which dispense the open prescription.
    private var dispensing: [String] {
        guard let (token, pack) = prescription else { return [] }
        return [
            "", "Or dispense Maren Castellanos's insulin at \(DemoMember.pharmacy.name):", "",
            export(.pharmacy, wallet: layout.wallet(.pharmacist)),
            "  cairn prescription dispense \(token) \\", "    --quantity 5 --pack '\(pack)'",
        ]
    }

    /// Commands to paste, which show that the network depends on no single process.
    private var failures: [String] {
        guard let founder = members.first, let clinicLink, etcd.count > 1 else { return [] }
        let clinic = DemoMember.clinic
        let write = "  add_patient"
        return [
            "",
            "No process is special. To see that, log in at the clinic, then open its network page:",
            "", "  \(clinicLink)", "  \(layout.url(clinic))/network",
            "", "In a second terminal, define a write at the clinic that waits until it is final:",
            "", export(clinic),
            "  add_patient() {",
            #"    curl -si "$CAIRN_SERVER/fhir/Patient?wait=final" \"#,
            #"      -H "Authorization: Bearer $(cairn token)" \"#,
            #"      -H 'Content-Type: application/fhir+json' -d '{"resourceType":"Patient"}' |"#,
            "      grep -iE '^(HTTP|Cairn-Final)'",
            "  }",
            "",
            "Kill the founder, \(founder.member.name). The others go on, and the page shows "
                + "it fall behind:", "",
            "  kill -9 \(founder.id)", write,
            "", "Kill one etcd process, and writes go on:", "",
            "  kill -9 \(etcd[0].id)", write,
            "",
            "Kill a second, and etcd has no majority. A write waits and gets 503, and reads go on:",
            "",
            "  kill -9 \(etcd[1].id)", write, "  cairn search 'Patient?_count=3'",
            "", "Ctrl-C stops all. Start it again, and the founder catches up.",
        ]
    }

    /// Commands to paste, which find something in the sample.
    private var searches: [String] {
        guard let member = members.first?.member else { return [] }
        return [
            "", "Or search \(member.name)'s records in a second terminal:", "",
            export(member),
            "  cairn search 'Patient?_has:Condition:patient:code:text=pneumonia&_sort=birthdate'",
            "  cairn search 'Encounter?patient.name=Castellanos&_sort=-date&_count=5"
                + "&_include=Encounter:patient'",
        ]
    }

    /// For a script: one object on one line.
    var json: [UInt8] { object.bytes }

    private var object: JSONObject {
        let second = abroad.map {
            DemoReport(
                layout: $0.layout, members: $0.members, etcd: [], prescription: nil,
                people: $0.people, clinicLink: nil
            ).object
        }
        let members = members.map { member, id, arguments in
            JSONObject.report([
                "name": member.name, "kind": member.kind, "url": layout.url(member),
                "wallet": layout.wallet(member), "pid": id, "arguments": arguments,
            ])
        }
        let people = people.map {
            JSONObject.report([
                "name": $0.user.name, "role": $0.user.role, "member": $0.user.member.name,
                "url": layout.url($0.user.member), "wallet": layout.wallet($0.user),
                "link": $0.link, "patient": $0.patient,
            ])
        }
        let servers = etcd.map { JSONObject.report(["url": $0.url, "pid": $0.id]) }
        return JSONObject.report([
            "members": members, "people": people, "etcd": layout.usesEtcd ? servers : nil,
            "abroad": second,
        ])
    }
}
