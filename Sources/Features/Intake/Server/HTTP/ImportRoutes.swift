import FHIR
import FHIRAPI
import HTTPKit
import HTTPTypes
import Hummingbird
import NodeSupport

/// `/api/v1/imports`.
extension Handlers {
    /// A file's name, or a setting such as the header of a column.
    private static let importTextBytesMax = 500
    /// More than a register has columns that can be mapped.
    private static let importOptionsMax = 300

    func importFile(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["format", "patient", "option", "dry_run"])
        guard let isDryRun = Bool(parameters.value("dry_run") ?? "false") else {
            throw NodeError(.badRequest, "dry_run must be true or false")
        }
        let source = call.header(.own("Cairn-Source")).map {
            (try? QueryString.decode($0[...].utf8)) ?? $0
        }
        var input = ImportInput(
            [], source: Self.plain(source ?? "") ?? "upload", patient: parameters.value("patient"),
            options: try Self.options(in: parameters))
        let (intake, reader) = (node.intake, try reader(call))
        return try await call.body.collect(limitBytes: IntakeService.fileBytesMax, expansion: 4) {
            input.bytes = $0
            guard !$0.isEmpty else { throw NodeError(.unprocessable, "the file is empty") }
            let named = parameters.value("format")
            guard
                let importer = named.map(intake.importer(named:))
                    ?? intake.importer(recognising: $0)
            else {
                throw NodeError(
                    .unsupportedMediaType, "no importer reads this file",
                    hint: "the formats are "
                        + intake.importers.map(\.format.name).joined(separator: ", ")
                        + "; `cairn load` stores any other file as a document")
            }
            let report = try await intake.take(
                file: input, importer, as: reader, isDryRun: isDryRun)
            return Response.json(report.json.bytes, isFHIR: false)
        }
    }

    func importFormat(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let format = try await call.body.collect(limitBytes: ImportFormat.headBytes) {
            node.intake.importer(recognising: $0)?.format.name
        }
        return Response.json(
            JSONObject(["format": format, "bytes_max": IntakeService.fileBytesMax]).bytes,
            isFHIR: false)
    }

    private static func options(in parameters: FHIRParameters) throws -> [String: String] {
        var options: [String: String] = [:]
        for (name, text) in parameters.rest where name == "option" {
            let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, plain(text) != nil, options.count < importOptionsMax,
                parts.allSatisfy({ !$0.allSatisfy(\.isWhitespace) })
            else { throw NodeError(.unprocessable, "each option must be one line, NAME=VALUE") }
            options[parts[0]] = parts[1]
        }
        return options
    }

    /// The text, if it is one short line that a FHIR string can hold.
    static func plain(_ text: String) -> String? {
        let isPlain = text.utf8.count <= importTextBytesMax && text.utf8.allSatisfy { $0 >= 0x20 }
        return isPlain && !text.allSatisfy(\.isWhitespace) ? text : nil
    }
}
