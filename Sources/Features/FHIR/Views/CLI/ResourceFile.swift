package import CairnKit

/// A file of FHIR JSON: resources and Bundles one after the other, as in NDJSON, or in an array.
package struct ResourceFile {
    private let stream: JSONStream
    private let documentBytesMax: Int

    /// Opens a file, or standard input for `-`. Throws `CommandFailure`, as all else here does.
    package init(path: String) throws {
        try self.init(path: path, documentBytesMax: ViewLimits.documentBytesMax)
    }

    init(path: String, documentBytesMax: Int) throws {
        stream = try JSONStream(path: path, valueBytesMax: documentBytesMax)
        self.documentBytesMax = documentBytesMax
    }

    /// Writes the view's rows. `flush` gets the table in pieces, all but what stays in `writer`.
    package func run(
        _ view: ViewDefinition, options: @autoclosure @escaping @Sendable () -> FHIRPathOptions,
        into writer: inout TableWriter,
        flush: ([UInt8]) throws -> Void
    ) throws {
        let flushBytes = 64 << 10
        var hasWarned = false
        let batches = LineBatches(view, options: options, lineBytesMax: documentBytesMax)
        // What a batch left over is read on one core, so that no byte is in two batches.
        var serialEnd = 0
        func runBatches() throws {
            while stream.offset >= serialEnd {
                let batch = try batches.run(stream, part: writer.part, hasWarned: hasWarned)
                for part in batch.parts {
                    writer.append(part: part)
                    if writer.pendingBytes >= flushBytes { try flush(writer.take()) }
                }
                serialEnd = stream.offset + batch.serialBytes
            }
        }
        try forEachResource(for: view, beforeEachValue: runBatches) { resource, keys in
            if !hasWarned, view.hasUnknownType(resource) {
                hasWarned = true
                let text = "\(stream.place): skipping resources whose type is not one of FHIR R4"
                Output.error("warning: \(TerminalText.escaped(text))\n")
            }
            do {
                for row in try view.rows(of: resource, keys: keys, options: options()) {
                    try writer.append(row)
                    if writer.pendingBytes >= flushBytes { try flush(writer.take()) }
                }
            } catch let error as ViewError {
                throw CommandFailure(
                    .checkFailed, "view-failed",
                    "\(stream.place), \(resource.resourceName): \(error)",
                    hint: "correct the view, or leave out this resource with `where`")
            }
        }
    }

    /// Visits the resources in order, those of other types than the view's too.
    package func forEachResource(
        for view: ViewDefinition, _ visit: (JSONView, ViewKeys) throws -> Void
    ) throws {
        try forEachResource(for: view, beforeEachValue: {}, visit)
    }

    /// - Parameter beforeEachValue: may consume whole values at the file's top level.
    private func forEachResource(
        for view: ViewDefinition, beforeEachValue: () throws -> Void,
        _ visit: (JSONView, ViewKeys) throws -> Void
    ) throws {
        func document() throws {
            guard let json = try stream.value() else {
                guard view.resourceType != "Bundle" else { throw tooLarge }
                return try largeBundle(visit)
            }
            guard json["resourceType"]?.kind == .string else {
                throw JSONStream.invalid("\(stream.place): the value has no resourceType")
            }
            try view.forEachResource(in: json, visit)
        }
        while true {
            try beforeEachValue()
            guard try stream.peek() != nil else { return }
            if try stream.skip("[") {
                try stream.forEachItem(until: "]", document)
            } else {
                try document()
            }
        }
    }

    /// Reads it twice, an entry at a time: a reference may point to a later entry.
    private func largeBundle(_ visit: (JSONView, ViewKeys) throws -> Void) throws {
        let start = stream.mark
        let refusal = tooLarge
        var keys = ViewKeys()
        guard try entries({ keys.add(entry: $0) }) == "Bundle" else { throw refusal }
        guard stream.rewind(to: start) else {
            throw CommandFailure.usage(
                "a Bundle of more than \(documentBytesMax >> 20) MiB cannot be read from a pipe",
                hint: "save it to a file first")
        }
        _ = try entries { entry in
            if let resource = entry["resource"] { try visit(resource, keys.at(entry: entry)) }
        }
    }

    /// Visits the `entry` elements of the next object, and gives its `resourceType`.
    private func entries(_ visit: (JSONView) throws -> Void) throws -> String? {
        func value() throws -> JSONView {
            guard let value = try stream.value() else { throw tooLarge }
            return value
        }
        var type: String?
        try stream.expect("{")
        try stream.forEachItem(until: "}") {
            let name = try value().string
            try stream.expect(":")
            if name == "entry", try stream.skip("[") {
                return try stream.forEachItem(until: "]") { try visit(value()) }
            }
            let member = try value()
            if name == "resourceType" { type = member.string }
        }
        return type
    }

    private var tooLarge: CommandFailure {
        .usage(
            "\(stream.place): the resource is larger than \(documentBytesMax >> 20) MiB",
            hint: "remove it from the file, or remove its attachments")
    }
}
