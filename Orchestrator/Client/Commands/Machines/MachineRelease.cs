using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Takes executables from the archives that <c>scripts/release.sh</c> writes.</summary>
internal sealed class MachineRelease
{
    public const string FlagName = "--release";

    private const string Checksums = "SHA256SUMS";

    private readonly Invocation _cli;
    private readonly string _location;
    private readonly bool _isRemote;

    /// <param name="location">a URL or a folder</param>
    public MachineRelease(Invocation cli, string location)
    {
        _cli = cli;
        if (location.Length > 0 && !location.Contains("://", StringComparison.Ordinal))
        {
            _location = Path.GetFullPath(location, cli.Context.Folder);
            return;
        }
        // The text is not repeated, because it may hold a password.
        if (!Uri.TryCreate(location, UriKind.Absolute, out var url)
            || url is not { Scheme: "https" or "http" or "file", UserInfo: "", Query: "", Fragment: "" })
            throw CliException.Usage($"{FlagName} needs a folder, or its https:// URL without a login or a query");
        if (url is { Scheme: "http", IsLoopback: false })
            cli.Error.WriteLine("Warning: over http://, checksums detect damage but not tampering; use https://");
        _isRemote = !url.IsFile;
        _location = _isRemote ? url.AbsoluteUri : url.LocalPath;
    }

    /// <returns>the executables for those of the architectures that the release has</returns>
    public async Task<IReadOnlyList<MachineBinary>> LoadAsync(IEnumerable<string> architectures, CancellationToken ct)
    {
        var file = Checksums;
        try
        {
            var archives = ArchivesIn(Encoding.UTF8.GetString(await ReadAsync(file, ct)));
            var binaries = new List<MachineBinary>();
            foreach (var architecture in architectures.Distinct().Where(archives.ContainsKey))
            {
                (file, var digest) = archives[architecture];
                _cli.Error.WriteLine($"reading {PathOf(file)}");
                var archive = await ReadAsync(file, ct);
                if (Convert.ToHexStringLower(SHA256.HashData(archive)) != digest)
                    throw new FormatException($"its checksum differs from the one in {Checksums}");
                binaries.Add(Unpack(archive) with { Release = file.Split('-')[1] });
            }
            return binaries;
        }
        catch (Exception e) when (
            e is IOException or UnauthorizedAccessException or FormatException or InvalidDataException)
        {
            throw new CliException(
                ExitCode.Failed, $"cannot use {PathOf(file)}: {e.Message}", null,
                $"No host was changed. {FlagName} must name a complete copy of a release, with the file {Checksums}.");
        }
    }

    private static Dictionary<string, (string File, string Digest)> ArchivesIn(string checksums)
    {
        const string suffix = ".tar.gz";
        var archives = new Dictionary<string, (string, string)>(StringComparer.Ordinal);
        foreach (var line in checksums.Split('\n'))
        {
            if (line.Split("  ") is not [var digest, var file] || !file.EndsWith(suffix, StringComparison.Ordinal)
                || !file.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-')
                || file[..^suffix.Length].Split('-') is not ["swarmnet", _, .., "linux", var architecture])
                continue;
            if (!archives.TryAdd(architecture, (file, digest)))
                throw new FormatException($"it lists several archives for {architecture}");
        }
        return archives.Count > 0 ? archives : throw new FormatException("it lists no archive of swarmnet");
    }

    private static MachineBinary Unpack(byte[] archive)
    {
        using var reader = new TarReader(new GZipStream(new MemoryStream(archive), CompressionMode.Decompress));
        while (reader.GetNextEntry() is { } entry)
            if (entry.Name.Split('/') is [_, "swarmnet"] && entry.DataStream is { } content)
                return MachineBinary.Read(content, entry.Length);
        throw new FormatException("it contains no swarmnet executable");
    }

    private string PathOf(string file) => Path.Join(_location, file);

    private async Task<byte[]> ReadAsync(string file, CancellationToken ct) =>
        _isRemote ? await _cli.Context.Download(new Uri(PathOf(file)), ct) : _cli.Context.ReadFile(PathOf(file));
}
