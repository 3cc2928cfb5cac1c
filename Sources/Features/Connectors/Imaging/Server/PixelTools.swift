import ChildProcess
import ImagingParser
import NodeSupport

/// Decodes and renders pixels with GDCM and DCMTK. They run in child processes, so a malformed
/// image can end only the request that asks for it.
enum PixelTools {
    /// What a rendered image should look like.
    struct Rendering {
        var frame = 1
        var isPNG = false
        var quality = 90
        var window: (center: Double, width: Double, isSigmoid: Bool)?
        /// The image is scaled to fit.
        var viewport: (width: Int, height: Int)?
    }

    static let notInstalled = NodeError(
        .unavailable, "the DICOM tools are not installed on this node",
        hint: "its operator must install the Debian packages dcmtk and libgdcm-tools")

    private static let seconds = 30
    /// The largest instance, decoded, with the copies that the tools make.
    private static let limits = ChildProcess.Limits(
        memoryBytes: 6 * DICOMLimits.instanceBytesMax, seconds: seconds,
        outputBytes: DICOMLimits.instanceBytesMax)

    /// The file in explicit little endian, without compression.
    static func uncompressed(_ bytes: [UInt8], from syntax: TransferSyntax) async throws -> [UInt8]
    {
        if syntax == .explicitBigEndian {
            try requireKnownByteOrder(try DICOMFile(checking: bytes))
        }
        if syntax.isNative { return try await run("dcmconv", ["+te"], bytes) }
        // GDCM fails on run-length encoded colour with several frames of more than 8 bits.
        if syntax.frameMediaType == "image/dicom-rle" { return try await run("dcmdrle", [], bytes) }
        return try await run("gdcmconv", ["--raw"], bytes)
    }

    /// One frame as JPEG or PNG.
    static func render(_ bytes: [UInt8], _ wanted: Rendering) async throws -> [UInt8] {
        let file = try DICOMFile(checking: bytes)
        guard wanted.frame <= file.frameCount else {
            throw file.frameCount > 0
                ? NodeError(.notFound, "the instance has only \(file.frameCount) frames")
                : NodeError(
                    .notAcceptable, "the instance is not an image", hint: "ask for its metadata")
        }
        try requireKnownByteOrder(file)
        var arguments = ["+F", "\(wanted.frame)"]
        arguments += wanted.isPNG ? ["+on", "-il"] : ["+oj", "+Jq", "\(wanted.quality)"]
        if file.text(.photometricInterpretation)?.hasPrefix("MONOCHROME") == true {
            arguments += window(wanted, file)
        }
        if let (width, height) = wanted.viewport {
            let isWide =
                (file.integer(.columns) ?? 1) * height >= (file.integer(.rows) ?? 1) * width
            arguments += isWide ? ["+Sxv", "\(width)"] : ["+Syv", "\(height)"]
        }
        if file.syntax.isNative { return try await run("dcmj2pnm", arguments, bytes) }
        // DCMTK decodes only these, and refuses some irregular files that GDCM reads.
        if ["image/jpeg", "image/dicom-rle"].contains(file.syntax.frameMediaType),
            let picture = try? await run("dcmj2pnm", arguments, bytes)
        {
            return picture
        }
        return try await run(
            "dcmj2pnm", arguments, try await uncompressed(bytes, from: file.syntax))
    }

    /// Writers disagree on whether big endian swaps such a pixel as a whole, or each half.
    private static func requireKnownByteOrder(_ file: DICOMFile) throws {
        guard file.syntax == .explicitBigEndian, file.integer(.bitsAllocated) ?? 0 > 16 else {
            return
        }
        throw undecodable("the byte order of big-endian pixels of more than 16 bits is ambiguous")
    }

    private static func undecodable(_ cause: String) -> NodeError {
        NodeError(
            .notAcceptable, "the image cannot be decoded: \(cause)",
            hint: "retrieve the instance as stored, with transfer-syntax=*")
    }

    private static func window(_ wanted: Rendering, _ file: DICOMFile) -> [String] {
        if let window = wanted.window {
            return [
                "+Ww", "\(window.center)", "\(window.width)", window.isSigmoid ? "+Wfs" : "+Wfl",
            ]
        }
        let width = file.text(.windowWidth).flatMap { Double($0) } ?? 0
        if width >= 1, file.text(.windowCenter) != nil { return ["+Wi", "1"] }
        return file.dataSet[.voiLUTSequence]?.items.isEmpty == false ? ["+Wl", "1"] : ["+Wm"]
    }

    private static func run(_ program: String, _ options: [String], _ input: [UInt8]) async throws
        -> [UInt8]
    {
        let cause: String
        do {
            let result = try await ChildProcess.run(
                program, options + [ChildProcess.inputPath, ChildProcess.outputPath], input: input,
                limits: limits)
            if result.status == 0, !result.output.isEmpty { return result.output }
            cause = "it is damaged, or its compression is not supported"
        } catch let failure as ChildProcess.Failure {
            switch failure {
            case .notInstalled: throw notInstalled
            case .timedOut: cause = "decoding took more than \(seconds) seconds"
            case .outputTooLarge: cause = "it exceeds \(DICOMLimits.instanceBytesMax >> 20) MiB"
            case .crashed: cause = "it is damaged, or needs too much memory"
            }
        }
        throw undecodable(cause)
    }
}
