import FHIR
import Foundation
import TestSupport
import Testing

@testable import Profiles

/// JSON with bare names and single quotes; a backtick stands for FHIRPath's quote.
func expanded(_ text: String) -> String {
    text.replacingOccurrences(of: #"([{,]\s*)(\w+):"#, with: "$1'$2':", options: .regularExpression)
        .replacing("'", with: "\"").replacing("`", with: "'")
}

func json(_ text: String) throws -> JSONView { try JSONDocument(parsing: expanded(text)).root }

/// A differential with the URL `http://x/NAME`.
func differential(
    _ name: String, _ type: String, version: String = "1", _ more: String = "", elements: String
) -> String {
    """
    {resourceType:'StructureDefinition',id:'\(name)',url:'http://x/\(name)',version:'\(version)',
    name:'X',status:'active',kind:'resource',abstract:false,type:'\(type)',\(more)
    differential:{element:[\(elements)]}}
    """
}

/// A package as `tar` writes it. The files' names are too long for a plain header.
func archive(
    version: String = "1", fhir: String = "4.0.1", format: String = "gnu", _ resources: String...
) throws -> [UInt8] {
    let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
    let inner = folder.appending(path: "package")
    try FileManager.default.createDirectory(at: inner, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let manifest = "{name:'x',version:'\(version)',fhirVersions:['\(fhir)'],dependencies:{y:'2'}}"
    for (place, text) in ([manifest] + resources).enumerated() {
        let name = place == 0 ? "package" : String(repeating: "n", count: 90) + "\(place)"
        try Data(expanded(text).utf8).write(to: inner.appending(path: name + ".json"))
    }
    let file = folder.appending(path: "x.tgz")
    try Process.run(
        URL(filePath: "/usr/bin/env"),
        arguments: ["tar", "czf", file.path, "--format", format, "-C", folder.path, "package"]
    ).waitUntilExit()
    return try SharedData.bytes(file)
}

enum Published {
    static let usCore = Result { try package("hl7.fhir.us.core-6.1.0") }
    static let ips = Result { try package("hl7.fhir.uv.ips-1.1.0") }
    static let library = Result { try ProfileLibrary([usCore.get(), ips.get()]) }

    private static func package(_ name: String) throws -> FHIRPackage {
        try FHIRPackage(path: try #require(SharedData.root).path + "/packages/\(name).tgz")
    }
}

extension ProfileLibrary {
    /// `severity path: message` for each finding, but for the advice to add a narrative.
    func findings(_ resource: JSONView, _ profiles: String...) throws -> [String] {
        var validator = ProfileValidator(self, nowMs: 0)
        validator.durationMax = .seconds(3_600)
        validator.demanded = try profiles.map { [try profile(named: $0)] }
        return validator.issues(of: resource).filter { !$0.diagnostics.contains("dom-6") }
            .map { "\($0.severity) \($0.expression ?? ""): \($0.diagnostics)" }
    }
}

extension [String] {
    var errors: [String] { filter { $0.hasPrefix("error") } }
}
