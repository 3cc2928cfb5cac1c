import CairnKit
import Foundation
import TestSupport
import Testing

@testable import NodeTestSupport

/// Compares the pages with the model.
extension TreatmentPlay {
    mutating func checkPages() async throws {
        try await checkList()
        try await checkRound()
        try await checkPharmacy()
    }

    private func date(ofDay day: Int) -> String { FHIRTime.day(startMs + Int64(day) * Self.dayMs) }

    private func directions(of medicine: Medicine) -> String { "\(medicine.doseMg) mg by mouth" }

    /// Also learns the ids of new prescriptions, from their Stop buttons.
    mutating func checkList() async throws {
        let page = try await ward.doctors[0].page(chart + "/medicines")
        let current = page.pieces(from: #"id="current""#, to: "</section>").joined()
        let all = current.pieces(from: "<article", to: "</article>")
        for (place, medicine) in medicines.enumerated() {
            let model = medicine.model
            let rows = all.filter { medicine.isNamed(in: $0) }
            let shown = "the list has \(rows.map(\.withoutTags)) for \(medicine.names[0])"
            if let isListed = model.isListed {
                try require(rows.count == (isListed ? 1 : 0), shown)
            }
            guard let row = rows.first else { continue }
            let text = row.withoutTags
            let since = text.contains("Taken since") ? "Taken since" : "Prescribed"
            try require(text.contains(directions(of: medicine)), shown)
            try require(text.contains("\(since) \(date(ofDay: model.startDay))"), shown)
            try require(text.contains("on hold") == model.isHeld, shown)
            for id in row.pieces(from: "/stop?medicine=MedicationRequest/", to: "\"")
            where !medicine.orders.contains(id) {
                medicines[place].orders.append(id)
            }
        }
    }

    /// She is the ward's only patient.
    private func checkRound() async throws {
        let page = try await ward.nurses[0].page("/care/round")
        // The cells after the bed: patient, medicine, next dose, last given and action.
        let all = page.pieces(from: "<tr", to: "</tr>").map { $0.pieces(from: "<td", to: "</td>") }
        for medicine in medicines {
            let model = medicine.model
            let rows = all.filter { $0.count == 5 && medicine.isNamed(in: $0[1]) }
            let texts = rows.map { cells in cells.map(\.withoutTags) }
            let shown = "the round has \(texts) for \(medicine.names[0])"
            let badges = rows.flatMap { $0[2].pieces(from: "<span", to: "</span>") }
                .map(\.withoutTags)
            let asks = badges.contains("Due") || badges.contains("Late")
            let owesStat = model.plan == .stat && badges.contains("Omitted")
            if let isDue = model.isDue {
                try require(isDue ? asks || owesStat : !asks, "\(shown); due: \(isDue)")
            }
            var omitted = 0
            for badge in badges where badge.hasSuffix(" omitted") {
                omitted += Int(badge.prefix { $0 != " " }) ?? 0
            }
            try require(model.omitted.contains(omitted), "\(shown); omitted: \(model.omitted)")
            let last = model.givenDay.map { date(ofDay: $0) } ?? "Not yet"
            try require(texts.allSatisfy { $0[3].hasPrefix(last) }, "\(shown); last given: \(last)")
            if model.isListed == true {
                try require(texts.contains { $0[1].contains(directions(of: medicine)) }, shown)
            }
        }
    }

    private func checkPharmacy() async throws {
        let page = try await ward.pharmacists[0].page("/pharmacy")
        let all = page.pieces(from: "/pharmacy?prescription=", to: "</a>")
        for medicine in medicines {
            let model = medicine.model
            let orders =
                model.mayFormerBeAtPharmacy ? [medicine.orders.last ?? ""] : medicine.orders
            let rows = all.filter { row in orders.contains { row.hasPrefix($0) } }
            let offered = rows.filter { !$0.contains("On hold") }
            let shown = "the pharmacy has \(rows.map(\.withoutTags)) for \(medicine.names[0])"
            if model.isAtPharmacy == false {
                try require(rows.isEmpty, shown)
            } else if model.isHeld {
                try require(offered.isEmpty, shown)
            } else if model.isAtPharmacy == true {
                let supply = " \(medicine.quantity(ofDoseMg: medicine.doseMg)) tablets"
                let repeats = model.suppliesLeft - 1
                let left = supply + (repeats == 0 ? " left" : ", then \(repeats) repeat")
                let isRight = rows.count == 1 && offered.count == 1
                try require(isRight && offered[0].contains(left), shown)
            }
        }
    }

    /// The doctor stops some of the medicines, and reads the letter.
    mutating func discharge() async throws {
        let doctor = ward.doctors[0]
        let stay = try await doctor.id(of: "Encounter?patient=\(patient)")
        let page = try await doctor.get("/care/stays/\(stay)")
        let unresolved = page.text.pieces(from: #"id="unresolved""#, to: "</section>").joined()
        var form = try OpenForm("/care/stays/", in: page, of: doctor)
        form["outcome"] = "home"
        for (place, medicine) in medicines.enumerated() {
            let isShown = medicine.model.omitted.lowerBound == 0 || medicine.isNamed(in: unresolved)
            try require(isShown, "unresolved: \(unresolved.withoutTags)")
            guard medicine.model.isCurrent, let order = medicine.orders.last else { continue }
            // A course whose doses were all given needs no decision.
            let isAsked = form.unticked.contains { $0.name.contains("-\(order).decision") }
            if !isAsked, medicine.model.mayBeCompleted { continue }
            let stops = Int.random(in: 0..<4, using: &random) == 0
            form["MedicationRequest-\(order).decision"] = stops ? "stop" : "continue"
            guard stops else { continue }
            form["MedicationRequest-\(order).reason"] = "No longer needed"
            story.append("\(medicine.names[0]): stopped at discharge")
            medicines[place].model.apply(.stop)
        }
        story.append("discharged")
        try await ward.network.pass(ms: 2_000)
        let reply = try await form.send()
        let path = try await finish(form, after: reply)
        try check(letter: await doctor.page(path))
        try await checkList()
        try await checkPharmacy()
    }

    private func check(letter page: String) throws {
        let parts = page.matches(of: /<h3>([^<]*)|class="typed">([^<]*)/)
        let letter = parts.compactMap { $0.output.1 ?? $0.output.2 }.joined(separator: "\n")
        var heading = ""
        var entries = [(heading: String, text: String)]()
        for line in letter.split(separator: "\n").map({ String($0) }) {
            if !line.hasPrefix("- ") {
                heading = line
            } else if heading.hasPrefix("Medicines") {
                entries.append((heading: heading, text: line))
            }
        }
        for medicine in medicines where medicine.model.plan != .stat {
            let model = medicine.model
            let own = entries.filter { medicine.isNamed(in: $0.text) }
            let over = ["Medicines stopped", "Medicines completed"]
            let goingOn = own.filter { !over.contains($0.heading) }
            if model.mayBeCompleted, goingOn.isEmpty, !own.isEmpty { continue }
            let shown = "\(medicine.names[0]) belongs under \(model.headings): \(letter)"
            try require(own.isEmpty != model.wasPrescribed, shown)
            try require(goingOn.count == (model.isCurrent ? 1 : 0), shown)
            for entry in goingOn {
                let present = entry.text.components(separatedBy: "Before:")[0]
                try require(model.headings.contains(entry.heading), shown)
                try require(present.contains(directions(of: medicine)), shown)
            }
        }
    }
}
