/// The group and element number of an attribute (PS3.6).
package struct DICOMTag: Hashable, Comparable, Sendable, ExpressibleByIntegerLiteral {
    package let value: UInt32

    package init(integerLiteral value: UInt32) { self.value = value }

    /// Reads eight hexadecimal digits.
    package init?(hex: some StringProtocol) {
        guard hex.utf8.count == 8, hex.allSatisfy(\.isHexDigit), let value = UInt32(hex, radix: 16)
        else { return nil }
        self.value = value
    }

    package static func < (left: Self, right: Self) -> Bool { left.value < right.value }

    /// The key of DICOM JSON, such as `0020000D`.
    package var hex: String {
        String(unsafeUninitializedCapacity: 8) { text in
            for place in 0..<8 {
                let digit = UInt8(value >> UInt32(28 - 4 * place) & 15)
                text[place] = digit + (digit < 10 ? 0x30 : 0x37)
            }
            return 8
        }
    }

    /// Such as `(0020,000D)`.
    package var text: String { "(\(hex.prefix(4)),\(hex.suffix(4)))" }

    /// Whether a vendor defines it.
    package var isPrivate: Bool { group & 1 == 1 }

    var group: UInt32 { value >> 16 }
    var element: UInt32 { value & 0xffff }

    package static let transferSyntax: Self = 0x0002_0010
    package static let directoryRecords: Self = 0x0004_1220
    package static let characterSet: Self = 0x0008_0005
    package static let sopClass: Self = 0x0008_0016
    package static let sopInstance: Self = 0x0008_0018
    package static let studyDate: Self = 0x0008_0020
    package static let studyTime: Self = 0x0008_0030
    package static let accessionNumber: Self = 0x0008_0050
    package static let modality: Self = 0x0008_0060
    package static let modalitiesInStudy: Self = 0x0008_0061
    package static let timezoneOffset: Self = 0x0008_0201
    package static let studyDescription: Self = 0x0008_1030
    package static let seriesDescription: Self = 0x0008_103e
    package static let referencedClass: Self = 0x0008_1150
    package static let referencedInstance: Self = 0x0008_1155
    package static let referencedInstances: Self = 0x0008_1199
    package static let retrieveURL: Self = 0x0008_1190
    package static let patientName: Self = 0x0010_0010
    package static let patientID: Self = 0x0010_0020
    package static let issuerOfPatientID: Self = 0x0010_0021
    package static let issuerQualifiers: Self = 0x0010_0024
    package static let birthDate: Self = 0x0010_0030
    package static let sex: Self = 0x0010_0040
    package static let study: Self = 0x0020_000d
    package static let series: Self = 0x0020_000e
    package static let seriesNumber: Self = 0x0020_0011
    package static let instanceNumber: Self = 0x0020_0013
    package static let samplesPerPixel: Self = 0x0028_0002
    package static let photometricInterpretation: Self = 0x0028_0004
    package static let planarConfiguration: Self = 0x0028_0006
    package static let numberOfFrames: Self = 0x0028_0008
    package static let rows: Self = 0x0028_0010
    package static let columns: Self = 0x0028_0011
    package static let bitsAllocated: Self = 0x0028_0100
    package static let pixelRepresentation: Self = 0x0028_0103
    package static let windowCenter: Self = 0x0028_1050
    package static let windowWidth: Self = 0x0028_1051
    package static let rescaleIntercept: Self = 0x0028_1052
    package static let rescaleSlope: Self = 0x0028_1053
    package static let voiLUTFunction: Self = 0x0028_1056
    package static let modalityLUTSequence: Self = 0x0028_3000
    package static let voiLUTSequence: Self = 0x0028_3010
    package static let universalEntityID: Self = 0x0040_0032
    package static let pixelData: Self = 0x7fe0_0010
    /// With float and double pixel data.
    static let allPixelData: [Self] = [.pixelData, 0x7fe0_0008, 0x7fe0_0009]
    static let item: Self = 0xfffe_e000
    static let itemEnd: Self = 0xfffe_e00d
    static let sequenceEnd: Self = 0xfffe_e0dd
}

/// The data type of an attribute (PS3.5 section 6.2).
package enum ValueRepresentation: String, CaseIterable, Sendable {
    case ae, `as`, at, cs, da, ds, dt, fd, fl, `is`, lo, lt, ob, od, of, ol, ov, ow, pn, sh, sl
    case sq, ss, st, sv, tm, uc, ui, ul, un, ur, us, ut, uv

    private static let byCode = Dictionary(
        uniqueKeysWithValues: allCases.map { ($0.code.utf8.reduce(0) { $0 << 8 | Int($1) }, $0) })

    init?(_ first: UInt8, _ second: UInt8) {
        guard let known = Self.byCode[Int(first) << 8 | Int(second)] else { return nil }
        self = known
    }

    /// As files and JSON have it.
    package var code: String {
        String(decoding: rawValue.utf8.map { $0 - 0x20 }, as: UTF8.self)
    }

    var isBinary: Bool { [.ob, .od, .of, .ol, .ov, .ow, .un].contains(self) }

    /// Whether explicit encoding gives it a length of four bytes.
    var hasLongLength: Bool { isBinary || [.sq, .sv, .uc, .ur, .ut, .uv].contains(self) }

    /// Whether a backslash in it is text, and no separator.
    var isSingleText: Bool { [.lt, .st, .ur, .ut].contains(self) }

    /// The bytes that the byte order applies to.
    var wordBytes: Int {
        switch self {
        case .at, .ow, .ss, .us: 2
        case .fl, .of, .ol, .sl, .ul: 4
        case .fd, .od, .ov, .sv, .uv: 8
        default: 1
        }
    }
}

/// How a data set and its pixels are encoded (PS3.5 section 10).
package struct TransferSyntax: Hashable, Sendable {
    package let uid: String

    package init(_ uid: String) { self.uid = uid }

    package static let implicitLittleEndian = Self("1.2.840.10008.1.2")
    package static let explicitLittleEndian = Self("1.2.840.10008.1.2.1")
    package static let deflated = Self("1.2.840.10008.1.2.1.99")
    package static let explicitBigEndian = Self("1.2.840.10008.1.2.2")

    /// Whether pixels are stored without compression of their own.
    package var isNative: Bool {
        [.implicitLittleEndian, .explicitLittleEndian, .deflated, .explicitBigEndian].contains(self)
    }

    /// Whether its compression, if any, is always lossless.
    package var isLossless: Bool {
        isNative
            || ["5", "4.57", "4.70", "4.80", "4.90", "4.201", "4.202"]
                .contains(uid.drop(prefix: "1.2.840.10008.1.2."))
    }

    /// Whether the pixel data is one MPEG-2, H.264 or HEVC stream.
    package var isVideo: Bool { frameMediaType.hasPrefix("video/") }

    /// The media type of a stored frame (PS3.18 table 8.7.3-5).
    package var frameMediaType: String {
        switch Int(uid.drop(prefix: "1.2.840.10008.1.2.4.").prefix { $0 != "." }) ?? 0 {
        case 50...70: "image/jpeg"
        case 80, 81: "image/jls"
        case 90, 91: "image/jp2"
        case 92, 93: "image/jpx"
        case 100, 101: "video/mpeg"
        case 102...106: "video/mp4"
        case 107, 108: "video/h265"
        case 110...112: "image/jxl"
        case 201...203: "image/jphc"
        default: uid == "1.2.840.10008.1.2.5" ? "image/dicom-rle" : "application/octet-stream"
        }
    }
}
