import CairnKit
import ImagingParser
import NIOCore

/// WADO-RS (PS3.18 section 10.4).
extension DICOMwebExchange {
    /// The metadata of a study is assembled in memory.
    private static let metadataBytesMax = 128 << 20
    private static let viewportMax = 8_192

    /// An instance's file as it will be sent.
    private struct Choice: Sendable {
        let file: InstanceFile
        var isConverted: Bool
        let isMultipart: Bool
        /// Whether the request names no transfer syntax, so that the stored one will do as well.
        var isDefault = false
        /// The patient attributes that the file must have after a merge.
        var survivor: [DICOMTag: String]?

        var isRewritten: Bool { isConverted || survivor != nil }
        var syntax: TransferSyntax {
            isConverted || isRewritten && file.syntax == .deflated
                ? .explicitLittleEndian : file.syntax
        }
    }

    /// The instances of a study or a series, or one.
    func retrieve() async throws -> Response {
        let type = InstanceFile.mediaType
        let accepted = accepted
        var parts: [(choice: Choice, stored: StoredFile)] = []
        let (study, instances) = try await instances()
        let survivor = try await MergedPatients(reader: reader).survivor(of: study)
        for instance in instances {
            var choice: Choice?
            for range in accepted where choice == nil {
                let isMultipart = range.includesParts(of: type)
                if isMultipart || call.arguments.count == 3 && range.includes(type) {
                    choice = try await choose(instance, range, isMultipart)
                }
            }
            choice?.survivor = survivor
            guard var choice else {
                throw Self.notAcceptable(#"multipart/related; type="\#(type)"; transfer-syntax=*"#)
            }
            let stored = try await reader.studies.stored(choice.file)
            if stored.isStreamed, choice.isConverted {
                guard choice.isDefault else { throw LargeFile.onlyAsStored }
                choice.isConverted = false
            }
            parts.append((choice, stored))
        }
        if let (choice, stored) = parts.first, parts.count == 1, !stored.isStreamed,
            choice.isRewritten || !choice.isMultipart
        {
            // Convert first: until something is sent, a failed conversion can still set the HTTP
            // status.
            let (bytes, sent) = try await content(choice, stored)
            return respond([bytes], type, sent)
        }
        return try await stream(parts)
    }

    private func stream(_ parts: [(choice: Choice, stored: StoredFile)]) async throws -> Response {
        let sizes = parts.filter(\.choice.isRewritten).map {
            LargeFile($0.stored, reader.records).workingBytes
        }
        try await call.accessContext.lease?.reserve(2 * (sizes.max() ?? 0))
        let type = InstanceFile.mediaType
        let first = parts[0].choice
        let multipart = first.isMultipart ? Self.multipart() : nil
        let body = ResponseBody { writer in
            func write(_ bytes: [UInt8]?) async throws {
                if let bytes { try await writer.write(ByteBuffer(bytes: bytes)) }
            }
            for (choice, stored) in parts {
                let converted =
                    choice.isRewritten && !stored.isStreamed
                    ? try await content(choice, stored) : nil
                let syntax = (converted?.sent ?? choice).syntax
                try await write(multipart?.head("\(type); transfer-syntax=\(syntax.uid)"))
                if let converted {
                    try await write(converted.bytes)
                } else if choice.isRewritten {
                    try await LargeFile(stored, reader.records).naming(choice.survivor)
                        .forEachPiece(write)
                } else {
                    for try await piece in try reader.stream(stored, range: 0..<stored.sizeBytes) {
                        try await write(piece)
                    }
                }
                try await write(multipart?.tail)
            }
            try await write(multipart?.end)
            try await writer.finish(nil)
        }
        return Response.file(
            mediaType: multipart?.contentType(parts: type) ?? first.file.contentType, status: .ok,
            headers: [:],
            body: handlers.transfer(body, call))
    }

    func metadata() async throws -> Response {
        let type = try jsonType()
        let (study, instances) = try await instances()
        let survivor = try await MergedPatients(reader: reader).survivor(of: study)
        var output = Array("[".utf8)
        // A slice has about 10 KB of metadata. Reserve it all now, so that no request waits for
        // more memory while holding some.
        try await call.accessContext.lease?.reserve(instances.count << 14)
        try await studies.forEachMetadata(instances, of: study) { _, json in
            if output.count > 1 { output += ",".utf8 }
            output += survivor.map { Attributes(json: json).naming($0).bytes } ?? json
            guard output.count <= Self.metadataBytesMax else {
                throw NodeError(
                    .tooLarge, "the metadata exceeds \(Self.metadataBytesMax >> 20) MiB",
                    hint: "ask for each series or instance separately")
            }
        }
        output += "]".utf8
        return Response.bytes(output, mediaType: type)
    }

    func frames() async throws -> Response {
        let numbers = try frameNumbers()
        return try await respond(frames: numbers, of: try await instances().instances[0])
    }

    func bulkData() async throws -> Response {
        let instance = try await instances().instances[0]
        let path = call.argument(3)
        let isPixelData = path.uppercased() == DICOMTag.pixelData.hex
        if isPixelData, !instance.file.syntax.isNative, !instance.file.syntax.isVideo {
            return try await respond(frames: nil, of: instance)
        }
        let file = try DICOMFile(
            checking: try await bytes(try await reader.studies.stored(instance.file)))
        if let stream = file.bitStream(at: path) {
            return try respond(stream: stream, of: instance.file)
        }
        guard
            let range = accepted.first(where: {
                $0.includesParts(of: Response.octets) || $0.includes(Response.octets)
            })
        else { throw Self.notAcceptable(#"multipart/related; type="\#(Response.octets)""#) }
        guard let value = file.bulkData(at: path) else {
            throw NodeError(.notFound, "the instance has no bulk data at this path")
        }
        let isMultipart = range.includesParts(of: Response.octets)
        let choice = Choice(file: instance.file, isConverted: true, isMultipart: isMultipart)
        return respond([value], Response.octets, choice)
    }

    func rendered() async throws -> Response {
        var rendering = try rendering()
        let types = ["image/jpeg", "image/png"]
        guard let type = accepted.compactMap({ types.first(where: $0.includes) }).first else {
            throw Self.notAcceptable(types.joined(separator: ", "))
        }
        rendering.isPNG = type == "image/png"
        let file = try await reader.studies.stored(try await instances().instances[0].file)
        return Response.bytes(
            try await PixelTools.render(try await bytes(file), rendering), mediaType: type)
    }

    // MARK: Choosing and framing

    /// The newest file in a transfer syntax, or one that can be converted to it.
    private func choose(
        _ instance: Study.Instance, _ range: ParameterizedMediaType, _ isMultipart: Bool
    ) async throws -> Choice? {
        guard let syntax = range.parameters["transfer-syntax"] else {
            // PS3.18 makes Explicit VR Little Endian the default, except for lossy images.
            let stored = instance.file.syntax
            let isConverted =
                range.type != "*/*" && stored.isLossless && stored != .explicitLittleEndian
            return Choice(
                file: instance.file, isConverted: isConverted, isMultipart: isMultipart,
                isDefault: true)
        }
        if let file = instance.files.last(where: { syntax == "*" || $0.syntax.uid == syntax }),
            try await isCurrent(file, of: instance)
        {
            return Choice(file: file, isConverted: false, isMultipart: isMultipart)
        }
        guard syntax == TransferSyntax.explicitLittleEndian.uid else { return nil }
        return Choice(file: instance.file, isConverted: true, isMultipart: isMultipart)
    }

    /// Whether a file is the instance's newest, or differs from that only in its encoding.
    private func isCurrent(_ file: InstanceFile, of instance: Study.Instance) async throws -> Bool {
        guard file.digest != instance.file.digest else { return true }
        return try await PixelTools.areEquivalent(
            try await bytes(try await reader.studies.stored(file)),
            try await bytes(try await reader.studies.stored(instance.file)))
    }

    /// Sends a video or a compressed icon as it is stored. Neither is decoded, so a request for
    /// bytes in no particular syntax gets it too.
    private func respond(stream: [UInt8], of file: InstanceFile) throws -> Response {
        let type = file.syntax.frameMediaType
        // Earlier editions of PS3.18 name MPEG-2 and HEVC differently.
        let types = [
            type, Response.octets,
            ["video/mpeg": "video/mpeg2", "video/h265": "video/mp4"][type] ?? type,
        ]
        for range in accepted
        where [nil, "*", file.syntax.uid].contains(range.parameters["transfer-syntax"]) {
            let isMultipart = types.contains(where: range.includesParts)
            guard isMultipart || types.contains(where: range.includes) else { continue }
            return respond(
                [stream], type, Choice(file: file, isConverted: false, isMultipart: isMultipart))
        }
        throw Self.notAcceptable(#"multipart/related; type="\#(type)""#)
    }

    private func content(_ choice: Choice, _ stored: StoredFile) async throws
        -> (bytes: [UInt8], sent: Choice)
    {
        var bytes = try await bytes(stored)
        if let survivor = choice.survivor {
            bytes = try DICOMFile(checking: bytes).renamed(to: survivor)
            if choice.file.syntax == .deflated { return (bytes, choice) }
        }
        guard choice.isConverted else { return (bytes, choice) }
        do {
            return (try await decoded(bytes, choice.file.syntax), choice)
        } catch is NodeError where choice.isDefault {
            var unconverted = choice
            unconverted.isConverted = false
            return (bytes, unconverted)
        }
    }

    private func decoded(_ bytes: [UInt8], _ syntax: TransferSyntax) async throws -> [UInt8] {
        let converted = try await PixelTools.uncompressed(bytes, from: syntax)
        try await call.accessContext.lease?.reserve(2 * converted.count)
        return converted
    }

    /// How to send frames: as they are stored, or uncompressed.
    private func chooseFrames(_ file: InstanceFile, count: Int?) throws -> (Choice, type: String) {
        let stored = file.syntax
        let plain = TransferSyntax.explicitLittleEndian
        for range in accepted {
            let asked = range.parameters["transfer-syntax"]
            for isMultipart in count == 1 ? [true, false] : [true] {
                func takes(_ type: String) -> Bool {
                    isMultipart ? range.includesParts(of: type) : range.includes(type)
                }
                let takesStored =
                    asked == nil
                    ? takes(stored.frameMediaType)
                    : ["*", stored.uid].contains(asked)
                        && (takes(stored.frameMediaType) || takes(Response.octets))
                if !stored.isNative, takesStored {
                    let choice = Choice(file: file, isConverted: false, isMultipart: isMultipart)
                    return (choice, stored.frameMediaType)
                }
                if takes(Response.octets), [nil, "*", plain.uid].contains(asked) {
                    let choice = Choice(file: file, isConverted: true, isMultipart: isMultipart)
                    return (choice, Response.octets)
                }
            }
        }
        throw Self.notAcceptable(
            #"multipart/related; type="\#(Response.octets)"; transfer-syntax=*"#)
    }

    /// - Parameter numbers: `nil` for the whole pixel data.
    private func respond(frames numbers: [Int]?, of instance: Study.Instance) async throws
        -> Response
    {
        guard !instance.file.syntax.isVideo else {
            throw NodeError(
                .notAcceptable, "the frames of a video cannot be retrieved separately",
                hint: "retrieve the whole video from the instance's /bulk/7FE00010")
        }
        let (choice, type) = try chooseFrames(instance.file, count: numbers?.count)
        let stored = try await reader.studies.stored(choice.file)
        let syntax = choice.file.syntax
        let isDecoded = choice.isConverted && (!syntax.isNative || syntax == .explicitBigEndian)
        let ranges = try await MetadataFile(choice.file.metadata, reader)
            .frames(of: choice.file, sizeBytes: stored.sizeBytes)
        if let numbers, !isDecoded, numbers.allSatisfy({ $0 <= ranges.count }) {
            let pieces = numbers.map { ranges[$0 - 1] }
            let size = pieces.joined().reduce(0) { $0 + $1.count }
            guard size <= DICOMLimits.instanceBytesMax else { throw LargeFile.onlyAsStored }
            try await call.accessContext.lease?.reserve(2 * size)
            var frames: [[UInt8]] = []
            for frame in pieces {
                var bytes: [UInt8] = []
                for range in frame {
                    for try await piece in try reader.stream(stored, range: range) {
                        bytes += piece
                    }
                }
                frames.append(bytes)
            }
            return respond(frames, type, choice)
        }
        let original = try DICOMFile(checking: try await bytes(stored))
        let file =
            isDecoded
            ? try DICOMFile(checking: try await decoded(original.bytes, syntax)) : original
        if numbers == nil, isDecoded, file.integer(.samplesPerPixel) != 3,
            let pixels = file.bulkData(at: DICOMTag.pixelData.hex)
        {
            return respond([pixels], type, choice)
        }
        guard let frames = file.frames(numbers ?? (0..<file.frameCount).map { $0 + 1 }) else {
            throw NodeError(
                .notFound, "the instance has no such frame; it has \(file.frameCount)",
                hint: "frames count from 1")
        }
        guard isDecoded else { return respond(frames, type, choice) }
        let arranged = frames.compactMap { file.arranged($0, as: original) }
        guard arranged.count == frames.count else {
            throw PixelTools.undecodable("its PhotometricInterpretation cannot describe the result")
        }
        return respond(numbers == nil ? [Array(arranged.joined())] : arranged, type, choice)
    }

    private func respond(_ parts: [[UInt8]], _ type: String, _ choice: Choice) -> Response {
        let partType = "\(type); transfer-syntax=\(choice.syntax.uid)"
        let multipart = Self.multipart()
        let body = choice.isMultipart ? multipart.body(parts, contentType: partType) : parts[0]
        return Response.file(
            mediaType: choice.isMultipart ? multipart.contentType(parts: type) : partType,
            status: .ok, headers: [:], body: ResponseBody(byteBuffer: ByteBuffer(bytes: body)))
    }

    private static func multipart() -> MultipartWriter {
        var random = SystemRandomNumberGenerator()
        return MultipartWriter(boundary: "\(Identifier(using: &random))")
    }

    // MARK: Parameters

    private func frameNumbers() throws -> [Int] {
        let texts = call.argument(3).uppercased().replacing("%2C", with: ",")
            .split(separator: ",", omittingEmptySubsequences: false)
        let numbers = texts.compactMap { Int($0) }.filter { $0 >= 1 }
        guard Set(numbers).count == texts.count else {
            throw NodeError(
                .badRequest, "the frame list is invalid",
                hint: "give distinct numbers from 1, separated by commas")
        }
        return numbers
    }

    private func rendering() throws -> PixelTools.Rendering {
        var rendering = PixelTools.Rendering()
        func invalid(_ name: String, _ form: String) -> NodeError {
            NodeError(.badRequest, "\(name) is invalid", hint: "expected \(form)")
        }
        if call.arguments.count > 3 {
            let numbers = try frameNumbers()
            guard numbers.count == 1 else { throw invalid("the frame list", "one frame") }
            rendering.frame = numbers[0]
        }
        for (name, value) in try call.parameters() {
            let parts = value.split(separator: ",", omittingEmptySubsequences: false)
            switch name {
            case "window":
                rendering.window = PixelTools.Window(
                    center: Double(parts[0]), width: parts.dropFirst().first.flatMap { Double($0) },
                    function: parts.dropFirst(2).joined())
                guard rendering.window != nil else {
                    throw invalid(name, "center,width,linear with a width of at least 1")
                }
            case "viewport":
                let sizes = parts.compactMap { Int($0) }.filter((1...Self.viewportMax).contains)
                guard sizes.count == 2, parts.count == 2 else {
                    throw invalid(name, "width,height, each from 1 to \(Self.viewportMax)")
                }
                rendering.viewport = (sizes[0], sizes[1])
            case "quality":
                guard let quality = Int(value), (1...100).contains(quality) else {
                    throw invalid(name, "a number from 1 to 100")
                }
                rendering.quality = quality
            default: continue
            }
        }
        return rendering
    }
}
