using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Client.Commands.Machines;

/// <param name="Glibc">the oldest version that runs it; null if it names none</param>
internal sealed record MachineBinary(ReadOnlyMemory<byte> Content, string Digest, string Architecture, Version? Glibc)
{
    public const string FlagName = "--binary";

    private const int MinBytes = 1 << 20;
    private const int MaxBytes = 512 << 20;
    private const int MachineOffset = 18;

    /// <summary>The version in the name of a release's archive; null for another binary.</summary>
    public string? Release { get; init; }

    /// <summary>The files of <c>--binary</c>, or else this program.</summary>
    public static IReadOnlyList<MachineBinary> Load(Invocation cli)
    {
        var paths = cli.List(FlagName);
        var binaries = paths.DefaultIfEmpty("/proc/self/exe").Select(path =>
        {
            try
            {
                if (paths.Count == 0 && !OperatingSystem.IsLinux())
                    throw new FormatException("it is not a Linux executable");
                using var file = cli.Context.OpenFile(Path.GetFullPath(path, cli.Context.Folder));
                return Read(file, file.CanSeek ? file.Length : 0);
            }
            catch (Exception e) when (
                e is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
            {
                throw CliException.Usage(
                    $"cannot install {(paths.Count == 0 ? "this program" : path)}: {e.Message}", null,
                    $"Name a release with {MachineRelease.FlagName} URL|FOLDER, or an executable from "
                    + $"scripts/publish.sh with {FlagName}.");
            }
        }).ToList();
        return binaries.GroupBy(binary => binary.Architecture).FirstOrDefault(same => same.Count() > 1) is { } duplicate
            ? throw CliException.Usage($"{FlagName} names several executables for {duplicate.Key}")
            : binaries;
    }

    /// <inheritdoc cref="Read(byte[])"/>
    public static MachineBinary Read(Stream file, long length)
    {
        if (length is < MinBytes or > MaxBytes)
            throw new FormatException("it is not a self-contained swarmnet executable");
        var content = new byte[length];
        file.ReadExactly(content);
        return Read(content);
    }

    /// <exception cref="FormatException">not a 64-bit Linux executable for a supported processor</exception>
    public static MachineBinary Read(byte[] content)
    {
        if (content is not [0x7F, (byte)'E', (byte)'L', (byte)'F', 2, 1, ..] || content.Length < MachineOffset + 2)
            throw new FormatException("it is not a 64-bit Linux executable; unpack a package or archive first");
        var architecture = BinaryPrimitives.ReadUInt16LittleEndian(content.AsSpan(MachineOffset)) switch
        {
            62 => "amd64",
            183 => "arm64",
            _ => throw new FormatException("it is built for neither amd64 nor arm64"),
        };
        return new(content, Convert.ToHexStringLower(SHA256.HashData(content)), architecture, NewestGlibc(content));
    }

    /// <summary>The dynamic string table names each symbol version that the program needs.</summary>
    private static Version? NewestGlibc(ReadOnlySpan<byte> rest)
    {
        var prefix = "\0GLIBC_"u8;
        Version? newest = null;
        for (var at = rest.IndexOf(prefix); at >= 0; at = rest.IndexOf(prefix))
        {
            rest = rest[(at + prefix.Length)..];
            if (MachineFacts.VersionIn(Encoding.ASCII.GetString(rest[..Math.Min(rest.Length, 10)])) is { } version
                && (newest is null || version > newest))
                newest = version;
        }
        return newest;
    }
}
