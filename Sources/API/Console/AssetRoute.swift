import CConsoleAssets
import ConsoleAssets
import ConsoleKit
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Localization
import NodeSupport

extension ConsoleHandler {
    /// The console's own assets, by name. No lower target imports `CConsoleAssets`, so that an
    /// edited script recompiles no feature.
    private static let ownAssets: [String: Asset.File] = {
        var count = 0
        let first = cairn_console_assets(&count)
        return UnsafeBufferPointer(start: first, count: count).reduce(into: [:]) { files, asset in
            let bytes = Array(UnsafeBufferPointer(start: asset.bytes, count: asset.count))
            files[String(cString: asset.name)] = Asset.File(
                bytes, String(cString: asset.media_type))
        }
    }()

    private static func catalog(_ name: String) -> Asset.File? {
        Language.allCases.first { name == "messages-\($0.rawValue).js" }
            .map { Asset.File($0.messagesScript, Asset.script) }
    }

    /// GET /assets/{name}: the same for everyone, and so without credentials.
    func asset() throws -> Response {
        let name = call.argument(0)
        let contributed = node.features.all((any PageContributor.Type).self).lazy.compactMap {
            $0.assets[name]
        }
        guard let file = Self.ownAssets[name] ?? contributed.first ?? Self.catalog(name) else {
            throw NodeError(.notFound, "nothing exists at this path")
        }
        var headers = HTTPFields()
        headers[.eTag] = file.etag
        let isKnown = call.header(.ifNoneMatch)?.contains(file.etag) ?? false
        var response =
            isKnown
            ? Response.empty(.notModified, headers: headers)
            : Response.bytes(file.bytes, mediaType: file.mediaType, headers: headers)
        // Always revalidated (304), so that a new version takes effect at once.
        response.headers[.cacheControl] = "no-cache"
        return Response.guarded(response)
    }
}
