import ConsoleKit
import Contracts
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import Studies
import StudiesContract

extension GenomeHandler {
    /// GET and POST /carriers
    func carriersPage() async throws -> Response {
        let (caller, title) = (try caller, "Carriers")
        let studies = try node.studies.studies(of: caller.person)
            .filter { $0.status == .active && $0.coversGenomes }.map { ("\($0.id)", $0.title) }
        guard let first = studies.first else {
            return await page(title: title) { html in
                html.paragraph(
                    "You have no active study that is approved for genetic data.", style: "quiet")
            }
        }
        let fields = [
            Field("study", "Study", .select(studies), isRequired: true, initial: first.0),
            Field(
                "variant", "Variant or region", isRequired: true,
                hint: "As in a VCF file, such as 19:44908684:T:C or 17:43044295-43125483."),
            Field(
                "assemblyId", "Assembly", .select(Assembly.options), isRequired: true,
                initial: Assembly.grch38.rawValue),
        ]
        let form = Form(
            title, action: GenomesFeature.carriersPath, fields: fields, button: "Count carriers")
        return try await answer(form: form) { values in
            let pairs =
                try CarrierSearch.parameters(of: values["variant"] ?? "").map { ($0, $1) }
                + ["study", "assemblyId"].map { ($0, values[$0] ?? "") }
            let count = try await node.beacon.count(try BeaconRequest(pairs), by: caller)
            return await page(title: title, kind: "form") { html in
                html.styleSheet("genomes.css")
                html.element("div", [("class", "carrier-total"), ("role", "status")]) { html in
                    html.element("strong", count.headline)
                    for line in count.details { html.paragraph(line, style: "quiet") }
                }
                form.write(&html, draft: values)
            }
        }
    }
}
