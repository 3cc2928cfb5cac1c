import CairnKit
import ChildProcess
import ImagingParser

/// Decodes and renders pixels with GDCM and DCMTK. They run in child processes, so a malformed
/// image can end only the request that asks for it.
enum PixelTools {
    /// What a rendered image should look like.
    struct Rendering {
        var frame = 1
        var isPNG = false
        var quality = 90
        var window: Window?
        /// The image is scaled to fit.
        var viewport: (width: Int, height: Int)?
    }

    /// A window as `LINEAR_EXACT` or `SIGMOID` states it (PS3.3 C.11.2.1.3).
    struct Window {
        let center, width: Double
        let isSigmoid: Bool

        /// `nil` for an unknown function, or a width that it does not allow.
        init?(center: Double?, width: Double?, function: String) {
            let function = function.lowercased().replacing("_", with: "-")
            let shift = ["", "linear"].contains(function) ? 1.0 : 0
            guard let center, let width, abs(center) < 1e12, width < 1e12, width > 0,
                width >= shift,
                shift == 1 || ["linear-exact", "sigmoid"].contains(function)
            else { return nil }
            self.center = center - shift / 2
            self.width = width - shift
            isSigmoid = function == "sigmoid"
        }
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

    /// Whether two files have the same pixels and public attributes, however they are encoded.
    static func areEquivalent(_ one: [UInt8], _ other: [UInt8]) async throws -> Bool {
        func content(_ bytes: [UInt8]) async throws -> Digest {
            let stored = try DICOMFile(checking: bytes)
            let file = try DICOMFile(checking: try await uncompressed(bytes, from: stored.syntax))
            return Digest.sha256(file.content)
        }
        do { return try await content(one) == content(other) } catch let error as NodeError
            where error.code == .notAcceptable
        { return false }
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
        guard let flat = file.flattened(forFrame: wanted.frame) else {
            return try await render(file, bytes, wanted)
        }
        return try await render(try DICOMFile(checking: flat), flat, wanted)
    }

    private static func render(_ file: DICOMFile, _ bytes: [UInt8], _ wanted: Rendering)
        async throws -> [UInt8]
    {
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

    static func undecodable(_ cause: String) -> NodeError {
        NodeError(
            .notAcceptable, "the image cannot be decoded: \(cause)",
            hint: "retrieve the instance as stored, with transfer-syntax=*")
    }

    private static func window(_ wanted: Rendering, _ file: DICOMFile) -> [String] {
        func number(_ tag: DICOMTag) -> Double? {
            file.text(tag).flatMap { Double($0) }.flatMap { $0.isFinite ? $0 : nil }
        }
        let window =
            wanted.window
            ?? Window(
                center: number(.windowCenter), width: number(.windowWidth),
                function: file.text(.voiLUTFunction) ?? "")
        if window == nil, !file.dataSet.items(.voiLUTSequence).isEmpty { return ["+Wl", "1"] }
        var arguments = [String]()
        var slope = 1.0
        var intercept = 0.0
        // DCMTK rounds rescaled values to whole numbers, so the window is applied to stored ones.
        if file.dataSet.items(.modalityLUTSequence).isEmpty {
            slope = number(.rescaleSlope).flatMap { $0 == 0 ? nil : $0 } ?? 1
            intercept = number(.rescaleIntercept) ?? 0
            arguments = slope < 0 ? ["-M", "+P"] : ["-M"]
        }
        guard let window else { return arguments + ["+Wm"] }
        let shift = window.isSigmoid ? 0 : 1.0
        let center = (window.center - intercept) / slope + shift / 2
        let width = max(window.width / abs(slope) + shift, 1)
        return arguments + ["+Ww", "\(center)", "\(width)", window.isSigmoid ? "+Wfs" : "+Wfl"]
    }

    static func run(_ program: String, _ options: [String], _ input: [UInt8]) async throws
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
