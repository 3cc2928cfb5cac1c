import CLIKit
import FHIR

/// What the demo prints once it is ready.
struct DemoReport {
    let layout: DemoLayout
    let members: [(member: DemoMember, id: Int)]
    let people: [DemoPerson]

    /// Pads a member's name so that the text after it lines up.
    static func padded(_ name: String) -> String {
        let width = DemoMember.all.map(\.name.count).max() ?? 0
        return name + String(repeating: " ", count: max(width - name.count, 0) + 2)
    }

    /// For a person at a terminal.
    var lines: [String] {
        var lines = [""]
        lines += members.map { "\(Self.padded($0.member.name)) \(layout.url($0.member))" }
        lines += [
            "", "Open one of these links; each logs one person in, once, within ten minutes:",
        ]
        for person in people {
            lines.append("")
            lines.append("  \(person.name), \(person.title) at \(person.member.name)")
            lines.append("  \(person.link)")
        }
        return lines + searches + ["", "Ctrl-C stops both. For new links, start it again."]
    }

    /// Commands to paste, which find something in the sample.
    private var searches: [String] {
        guard let member = members.first?.member else { return [] }
        let wallet = layout.wallet(member).replacing("'", with: #"'\''"#)
        return [
            "", "Or search \(member.name)'s records in a second terminal:", "",
            "  export CAIRN_SERVER=\(layout.url(member)) CAIRN_WALLET='\(wallet)'",
            "  cairn search 'Patient?_has:Condition:patient:code:text=pneumonia&_sort=birthdate'",
            "  cairn search 'Encounter?patient.name=Castellanos&_sort=-date&_count=5"
                + "&_include=Encounter:patient'",
        ]
    }

    /// For a script: one object on one line.
    var json: [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("members")
        writer.beginArray()
        for (member, id) in members {
            writer.beginObject()
            writer.member("name", member.name)
            writer.member("kind", member.kind)
            writer.member("url", layout.url(member))
            writer.member("wallet", layout.wallet(member))
            writer.key("pid")
            writer.integer(id)
            writer.endObject()
        }
        writer.endArray()
        writer.key("people")
        writer.beginArray()
        for person in people {
            writer.beginObject()
            writer.member("name", person.name)
            writer.member("role", person.role)
            writer.member("member", person.member.name)
            writer.member("url", layout.url(person.member))
            writer.member("wallet", person.wallet)
            writer.member("link", person.link)
            if let patient = person.patient { writer.member("patient", patient) }
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }
}
