import Glibc

/// Where a file lies relative to a node's data, which decides what a copy or a loss takes with it.
package enum Placement {
    /// File systems that end with the container or at the next boot.
    private static let volatileTypes = ["overlay", "fuse.fuse-overlayfs", "tmpfs", "ramfs"]
    /// What Docker, Podman and systemd leave in a container.
    private static let containerMarks = [
        "/.dockerenv", "/run/.containerenv", "/run/systemd/container",
    ]
    /// Room for some ten thousand mounts.
    private static let mountsBytesMax = 16 << 20

    /// Whether a path is a folder or lies below it, after symbolic links. Neither need exist.
    package static func isInside(_ path: String, _ folder: String) -> Bool {
        (resolved(path) + "/").hasPrefix(resolved(folder) + "/")
    }

    /// Whether a path could vanish with a container or a reboot while the data folder survives.
    package static func mayVanish(_ path: String, before data: String) throws -> Bool {
        let place = device(of: path)
        guard place != device(of: data) else { return false }
        let mounts = try FileSystem.read("/proc/self/mountinfo", limitBytes: mountsBytesMax)
        return isContainerRoot(path)
            || isVolatile(device: place, in: String(decoding: mounts, as: UTF8.self))
    }

    /// Whether a path is in a container's own file system, and not on a volume.
    package static func isContainerRoot(_ path: String) -> Bool {
        let isContainer =
            containerMarks.contains(where: FileSystem.exists)
            || getenv("KUBERNETES_SERVICE_HOST") != nil
        return isContainer && device(of: path) == device(of: "/")
    }

    /// - Parameter mounts: in the format of proc_pid_mountinfo(5).
    static func isVolatile(device: String, in mounts: String) -> Bool {
        mounts.split(separator: "\n").contains { line in
            line.split(separator: " ").dropFirst(2).first == device[...]
                && volatileTypes.contains { line.contains(" - \($0) ") }
        }
    }

    /// MAJOR:MINOR of a path or its nearest existing parent, by the layout in makedev(3).
    private static func device(of path: String) -> String {
        var status = stat()
        guard stat(path, &status) == 0 || parts(of: path).parent == path else {
            return device(of: parts(of: path).parent)
        }
        let number = status.st_dev
        return "\(number >> 8 & 0xfff):\(number & 0xff | number >> 12 & 0xfff00)"
    }

    /// The absolute path, without the symbolic links of the part that exists.
    private static func resolved(_ path: String) -> String {
        if let real = realpath(path, nil) {
            defer { free(real) }
            return String(cString: real)
        }
        let (parent, name) = parts(of: path)
        return parent == path ? path : "\(resolved(parent))/\(name)"
    }

    private static func parts(of path: String) -> (parent: String, name: Substring) {
        guard let slash = path.lastIndex(of: "/") else { return (".", path[...]) }
        return (slash == path.startIndex ? "/" : String(path[..<slash]), path[slash...].dropFirst())
    }
}
