package import CairnKit
package import Terminology

/// Drug knowledge as site data, and the safety check that prescribing and dispensing use.
package enum FormularyFeature: NodeFeature, SiteFileOwner, PageContributor {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any SiteFileOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [TermStore.self]
    package static let siteFiles = [
        SiteFile(FormularyFiles.base), SiteFile(FormularyFiles.additions),
        SiteFile("cds-hooks.json", isSecret: true),
    ]
    package static let assets = [
        "safety.css": Asset.File(PackageResources.safety_css, "text/css; charset=utf-8")
    ]

    package static func open(_ context: NodeContext) throws {
        func read<Content>(_ name: String, _ limit: Int, _ parse: ([UInt8]) throws -> Content)
            throws -> Content?
        {
            let path = "\(context.configuration.directory.path)/\(name)"
            guard FileSystem.exists(path) else { return nil }
            let file = try FileSystem.read(path, limitBytes: limit)
            do { return try parse(file) } catch {
                throw NodeError(.conflict, "\(path): \(error)", hint: formatHint)
            }
        }
        let files = FormularyFiles(folder: context.configuration.directory.path)
        if !files.stamps.isEmpty, let fault = try files.current().fault,
            (try? files.read()) == nil
        {
            throw NodeError(.conflict, fault, hint: formatHint)
        }
        context.records.medicineLabels.use { name in
            FailureLog.attempt("labelling a medicine") { try files.classes(ofMedicine: name) } ?? []
        }
        context.services.add(
            FormularyStore(
                files: files,
                decisionSupport: try read(
                    "cds-hooks.json", CDSService.bytesMax, CDSService.init(file:))),
            as: (any MedicineClassifier).self, (any ReceiverSource).self, (any TermSource).self)
    }

    static let formatHint = "docs/guides/formulary.md describes the file's format"
}

/// What the site has configured.
package struct FormularyStore: TermSource {
    let files: FormularyFiles
    let decisionSupport: CDSService?

    /// The site's formulary, or else the starter set.
    package func current() throws -> DrugKnowledge { try files.current() }

    package func terms(of kind: TermKind) throws -> [Term] {
        guard kind == .medicine || kind == .allergen else { return [] }
        let knowledge = try current()
        return knowledge.names.values.filter {
            $0.kind == .medicine
                || kind == .allergen && $0.targets.contains(where: knowledge.classes.contains)
        }.map(\.display).sorted().map { Term(display: $0) }
    }
}

extension FormularyStore: MedicineClassifier {
    package func isSensitive(medicine name: String) throws -> Bool? {
        try current().isSensitive(medicine: name)
    }
}

extension FormularyStore: ReceiverSource {
    package func receivers() -> [Receiver] { decisionSupport.map { [$0.receiver] } ?? [] }
}
