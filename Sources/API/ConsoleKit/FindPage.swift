package import AccessPolicy
import ClinicalModel
package import FHIR
import CivilTime
import FeatureKit
package import HTTPKit
package import Hummingbird
import Identity
import LedgerCore
import Localization
import NodeSupport
package import RecordStore

/// GET /patients: find a patient by name, identifier, telephone or birth date.
extension RouteContext {
    package func findPatients() async throws -> Response {
        let parameters = try parameters
        try parameters.requireOnly(["q"])
        let words = parameters.value("q") ?? ""
        // Without a search, the list has only the caller's own patients.
        let finder = try words.allSatisfy(\.isWhitespace) ? reader : reader.forFinding()
        var matches = try await handlers.found(words, finder, orSimilar: true)
        // If auditing fails, show no patients but still render the page, for break-glass access.
        var problem: NodeError?
        do { try await call.accessContext.settle() } catch let error as NodeError {
            matches = FoundPatients()
            problem = error
        }
        let found = matches.versions
        let page = await page(
            title: words.isEmpty ? localized("Patients") : localized("Patients: \(words)"),
            kind: "find",
            query: words)
        // Do not expand the break-glass form merely because the clinic has no patients yet.
        let isMissing = (found.isEmpty || matches.areSimilar) && (!words.isEmpty || problem != nil)
        let sections =
            try words.isEmpty && problem == nil && !found.isEmpty
            ? []
            : handlers.sections(
                .patientSearch(words: words, isEmpty: isMissing), for: call.caller)
        let hold = try node.access.hold(on: caller.person)
        let isOfOwn = try finder.isLimitedToTeam("Patient")
        return Response.page(
            page.html { html in
                html.element("h1", localized("Find a patient"))
                if let problem {
                    html.element("p", [("role", "status")], ConsolePage.sentence(problem.message))
                } else if hold == nil || !found.isEmpty {
                    FindPage.count(&html, words, matches)
                    html.ownPatientsNote(if: isOfOwn)
                }
                if let hold {
                    html.element(
                        "p", [("role", "status")],
                        ConsolePage.sentence(hold.message)
                            + " "
                            + localized(
                                """
                                Until it is reviewed, you can open records only with new \
                                emergency access.
                                """
                            ))
                }
                if let withheld = matches.withheld {
                    html.element(
                        "p", [("role", "status")],
                        localized(
                            "Some patients of other members may be missing: \(withheld.message)."))
                }
                defer { for section in sections { section(&html) } }
                guard !found.isEmpty else { return }
                FindPage.list(&html, found, node.access)
            }, status: problem == nil ? .ok : .serviceUnavailable
        ).because(problem?.loggedReason)
    }
}

extension HTML {
    /// Says that a list lacks other staff's patients, whether or not there are any.
    ///
    /// - Parameter isLimited: `RecordReader.isLimitedToTeam` for the listed type.
    package mutating func ownPatientsNote(if isLimited: Bool) {
        guard isLimited else { return }
        paragraph(localized("Only the patients whom you treat are listed."), style: "quiet")
    }
}

/// The parts of the page.
package enum FindPage {
    /// Escapes the special characters of FHIR search values.
    static func quoted(_ text: String) -> String {
        var quoted = ""
        for character in text {
            if "\\$,|".contains(character) { quoted.append("\\") }
            quoted.append(character)
        }
        return quoted
    }

    package static func count(_ html: inout HTML, _ words: String, _ matches: FoundPatients) {
        let count = matches.versions.count
        let isAll = matches.isAll
        html.element("p", [("class", "quiet"), ("role", "status")]) { html in
            switch (words.isEmpty, count) {
            case (_, 0) where !isAll:
                html.text(
                    localized(
                        """
                        There are too many patients to search. Enter a full name, a date of birth \
                        such as 17 May 1980, or a full identifier.
                        """
                    ))
            case (true, 0):
                html.text(localized("There are no patients whom you may see yet."))
            case (true, _): html.text(localized("The \(count) most recently updated."))
            case (false, 0):
                html.text(
                    localized(
                        """
                        No patients found for “\(words)”. Try part of the name, a date of birth \
                        such as 17 May 1980, or a full identifier.
                        """
                    ))
            case (false, _) where matches.areSimilar:
                html.text(localized("No patients found for “\(words)”. These names are similar."))
            case (false, _):
                html.text(
                    isAll
                        ? localized("\(count) found.")
                        : localized("Showing the first \(count). Type more to narrow the search."))
            }
        }
    }

    /// Patients, each linked to `path` followed by their id.
    package static func list(
        _ html: inout HTML, _ found: [StoredVersion], _ access: AccessControl,
        path: String = "/patients/"
    ) {
        html.element("ol", [("class", "people"), ("id", "results")]) { html in
            for stored in found {
                let patient = FailureLog.attempt("listing a patient") {
                    try access.withDeath(stored.parsed())
                }
                guard let patient else { continue }
                row(&html, path + stored.row.fhirID, patient, nowMs: access.clock())
            }
        }
    }

    /// - Parameter address: the URL that the row links to.
    package static func row(
        _ html: inout HTML, _ address: String, _ patient: JSONView, nowMs: UInt64
    ) {
        html.element("li") { html in
            html.element("a", [("href", address)]) { html in
                html.element(
                    "span", [("class", "name")], patient["name"]?.humanName ?? localized("No name"))
                html.element("span", [("class", "figures")], FindPage.number(patient) ?? "")
                html.element(
                    "span", [("class", "quiet")],
                    Person.line(patient, today: FHIRTime.date(Int64(clamping: nowMs))))
            }
        }
    }
}

/// A patient in one line.
package enum Person {
    /// "Woman, 42 years, born 3 March 1980".
    package static func line(_ patient: JSONView, today: String) -> String {
        var parts = [String]()
        if let gender = patient["gender"]?.filled {
            parts.append(translatedTerm(gender).capitalizedFirst)
        }
        if let birth = patient["birthDate"]?.filled {
            let died = Death(of: patient)?.time
            if let years = FHIRTime.years(from: birth, to: died ?? today), years >= 0 {
                let age = DosageText.count("\(years)", "year")
                parts.append(years > 1 ? age : infantAge(birth, died ?? today))
            }
            parts.append(localized("born \(Local.date(birth))"))
            if let died { parts.append(localized("died \(Local.date(died))")) }
        }
        if Death(of: patient) == .undated { parts.append(localized("deceased")) }
        if patient.isReplaced { parts.append(localized("replaced by another record")) }
        return Local.joined(parts)
    }

    /// In months, or in days during the first month.
    private static func infantAge(_ birth: String, _ date: String) -> String {
        let ms = max((FHIRTime.range(date)?.lowMs ?? 0) - (FHIRTime.range(birth)?.lowMs ?? 0), 0)
        let months = ms / 2_629_800_000
        let days = ms / Duration.days(1).signedMs
        return months == 0 && birth.count == 10
            ? localized("\(days) day", plural: "\(days) days", count: days)
            : localized("\(months) month", plural: "\(months) months", count: months)
    }
}

extension String {
    /// With a capital first letter.
    var capitalizedFirst: String { prefix(1).uppercased() + dropFirst() }
}

extension FindPage {
    /// The member's own number for a patient, or the first identifier that is shown.
    package static func number(_ patient: JSONView) -> String? {
        let shown = shownIdentifiers(patient)
        let own = shown.first { $0["type"]?.hasCode(["MR"]) ?? false }
        return (own ?? shown.first)?["value"]?.filled
    }
}

extension FindPage {
    /// The identifiers to display, with those that are no longer in use last.
    package static func shownIdentifiers(_ patient: JSONView) -> [JSONView] {
        let all = patient["identifier"]?.elements.filter {
            $0["system"]?.string != Records.personSystem
        }
        guard let all else { return [] }
        let old = all.filter { $0["use"]?.string == "old" }
        return all.filter { $0["use"]?.string != "old" } + old
    }
}
