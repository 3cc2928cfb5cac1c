import ArgumentParser
import ClientKit
import FHIR

/// The options of `cairn load` for another FHIR server's data.
struct MigrationOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The FHIR base of the server that the data comes from; references there become "
                + "relative. May be repeated.", valueName: "url"))
    var sourceBase: [String] = []

    @Option(
        help: ArgumentHelp(
            "The FHIR base of another server; references there stay. May be repeated.",
            valueName: "url"))
    var externalBase: [String] = []

    @Flag(help: "Store exported versions even over newer ones, corrections and deletions.")
    var overwrite = false

    func validate() throws {
        if let text = (sourceBase + externalBase).first(where: { ServerBase(written: $0) == nil }) {
            throw ValidationError("\(text) is not a base URL such as https://old.example.org/fhir")
        }
    }

    func apply(to options: inout Loader.Options) {
        options.sourceBases = sourceBase.compactMap(ServerBase.init(written:))
        options.externalBases = externalBase.compactMap(ServerBase.init(written:))
        options.overwrites = overwrite
    }
}
