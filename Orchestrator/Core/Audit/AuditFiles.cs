using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Audit;

/// <summary>A series of numbered files of JSON lines. The oldest file is deleted when there are too many.</summary>
internal sealed class AuditFiles(string directory, string series, int maxFiles, long fileBytes)
{
    private const string Suffix = ".jsonl";

    /// <summary>The newest file's number; 0 until the directory was listed.</summary>
    private long _number;

    public static void Serialize(AuditEntry entry, Stream lines)
    {
        JsonSerializer.Serialize(lines, entry, AuditJson.Default.AuditEntry);
        lines.WriteByte((byte)'\n');
    }

    /// <summary>Not thread-safe.</summary>
    /// <exception cref="IOException">the lines may be missing or cut off</exception>
    public void Append(ReadOnlySpan<byte> lines)
    {
        Directory.CreateDirectory(directory, DurableFile.OwnerOnlyDirectory);
        if (_number == 0)
            _number = Numbers().DefaultIfEmpty(1).Max();
        using var file = new FileStream(PathOf(_number), new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.ReadWrite | FileShare.Delete,
            UnixCreateMode = DurableFile.OwnerOnly, BufferSize = 0,
        });
        // A crash or a full disk may have truncated the last line, so start a new one.
        file.Position = Math.Max(file.Length - 1, 0);
        if (file.ReadByte() is not (-1 or '\n'))
            file.WriteByte((byte)'\n');
        file.Write(lines);
        if (file.Position < fileBytes)
            return;
        _number++;
        foreach (var old in Numbers().Where(number => number <= _number - maxFiles))
            File.Delete(PathOf(old));
    }

    public string[] NewestFirst() => [.. Numbers().OrderDescending().Select(PathOf)];

    /// <returns>the newest matches up to the query's limit, oldest first</returns>
    public async Task<List<AuditEntry>> SearchAsync(AuditStreamRequest query, CancellationToken ct)
    {
        List<AuditEntry> found = [];
        foreach (var path in NewestFirst())
        {
            if (found.Count >= query.Limit)
                break;
            try
            {
                var lines = await File.ReadAllBytesAsync(path, ct);
                found.InsertRange(0, Parse(lines, query).TakeLast(query.Limit - found.Count));
            }
            catch (FileNotFoundException)
            {
                // Rotated away since the listing.
            }
        }
        return found;
    }

    /// <returns>null for a line that was cut off</returns>
    public static AuditEntry? Parse(ReadOnlySpan<byte> line)
    {
        try
        {
            return !line.IsEmpty && JsonSerializer.Deserialize(line, AuditJson.Default.AuditEntry) is
            {
                User: not null, From: not null, Namespace: not null, Action: not null, Target: not null,
                Request: not null, Result: not null, Time.Ticks: > 0,
            } entry ? entry : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static List<AuditEntry> Parse(ReadOnlySpan<byte> lines, AuditStreamRequest query)
    {
        List<AuditEntry> matches = [];
        foreach (var line in lines.Split((byte)'\n'))
            if (Parse(lines[line]) is { } entry && query.Matches(entry))
                matches.Add(entry);
        return matches;
    }

    private string PathOf(long number) =>
        Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"{series}-{number:D8}{Suffix}"));

    private long[] Numbers() => !Directory.Exists(directory) ? [] :
    [
        .. Directory.GetFiles(directory, $"{series}-*{Suffix}")
            .Select(path => Path.GetFileNameWithoutExtension(path)[(series.Length + 1)..])
            .Select(text => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var n) ? n : 0)
            .Where(number => number > 0),
    ];
}

[JsonSerializable(typeof(AuditEntry))]
internal sealed partial class AuditJson : JsonSerializerContext;
