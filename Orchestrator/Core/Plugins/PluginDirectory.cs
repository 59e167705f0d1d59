using System.Runtime.Versioning;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Core.Plugins;

/// <summary>Reads the installed plugins. Nothing is cached, so files may change while the daemon runs.</summary>
[SupportedOSPlatform("linux")]
public sealed class PluginDirectory(string root)
{
    public const int MaxPlugins = 64;

    private const string ManifestFile = "plugin.json";

    public string FolderOf(string name) => Path.Combine(root, name);

    /// <summary>The folders that have a manifest, in order. Hidden folders are for staging.</summary>
    /// <returns>empty on an error, which <see cref="Inspect"/> reports when a plugin is requested by name</returns>
    public ImmutableArray<string> Names() => FileErrors.OrElse(
        () => Directory.EnumerateDirectories(root).Where(path => Path.Exists(Path.Combine(path, ManifestFile)))
            .Select(path => Path.GetFileName(path)).Where(name => name[0] != '.')
            .Order(StringComparer.Ordinal).Take(MaxPlugins).ToImmutableArray(),
        fallback: []);

    /// <returns>a report whose phase is installed, missing or invalid</returns>
    public PluginReport Inspect(string name)
    {
        var path = Path.Combine(FolderOf(name), ManifestFile);
        try
        {
            if (!PluginTerms.IsName(name))
                return Unusable(PluginPhase.Invalid, $"not a valid plugin name: {PluginTerms.NameRule}");
            if (FileCalls.Stat(path, followsLink: true) is null)
                return Unusable(PluginPhase.Missing, $"{path} does not exist");
            TrustedFiles.RequireTree(FolderOf(name));
            var manifest = PluginManifestReader.Read(ReadPrefix(path, PluginManifestReader.MaxBytes + 1));
            if (manifest.Name != name)
                throw new FormatException($"name: \"{manifest.Name}\" differs from the folder's name \"{name}\"");
            RequireProgram(ProgramOf(manifest));
            return new PluginReport { Name = name, Manifest = manifest };
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            return Unusable(PluginPhase.Invalid, e is FormatException ? $"{path}: {e.Message}" : e.Message);
        }

        PluginReport Unusable(PluginPhase phase, string error) => new() { Name = name, Phase = phase, Error = error };
    }

    public string ProgramOf(PluginManifest manifest) => Path.Combine(FolderOf(manifest.Name), manifest.Command[0]);

    /// <summary>Changes when the manifest or the program is replaced.</summary>
    /// <returns>empty while they cannot be read</returns>
    public string FingerprintOf(PluginManifest manifest) => FileErrors.OrElse(
        () =>
        {
            var program = new FileInfo(TrustedFiles.Resolve(ProgramOf(manifest)));
            var text = ReadPrefix(Path.Combine(FolderOf(manifest.Name), ManifestFile), PluginManifestReader.MaxBytes);
            return $"{program.FullName} {program.Length} {program.LastWriteTimeUtc:O} {Convert.ToBase64String(text)}";
        },
        fallback: "");

    /// <summary>Unchecked, a byte order mark or CRLF would be reported as a syntax error or a missing file.</summary>
    private static void RequireProgram(string path)
    {
        var start = ReadPrefix(path, 256).AsSpan();
        if (!File.GetUnixFileMode(path).HasFlag(UnixFileMode.UserExecute))
            throw new IOException($"{path} is not executable: run chmod +x on it");
        if (start is [0xEF, 0xBB, 0xBF, ..] or [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..])
            throw new IOException($"{path} starts with a byte order mark: save it as UTF-8 without one");
        var lineEnd = start.IndexOf((byte)'\n');
        if (start.StartsWith("#!"u8) && lineEnd > 0 && start[lineEnd - 1] == '\r')
            throw new IOException($"{path} has Windows line endings (CRLF): save it with LF");
    }

    private static byte[] ReadPrefix(string path, int limit)
    {
        // Opening a named pipe would block.
        if (FileCalls.Stat(path, followsLink: true) is not { Kind: PathKind.File })
            throw new IOException($"{path} does not exist or is not a regular file");
        using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        var bytes = new byte[Math.Min(limit, RandomAccess.GetLength(file))];
        return bytes[..RandomAccess.Read(file, bytes, 0)];
    }
}
