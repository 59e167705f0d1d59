using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes;

public static partial class ManifestReader
{
    /// <summary>Whether the file holds Kubernetes objects rather than a Compose file. It need not be valid.</summary>
    /// <returns>false if it cannot be decoded, which the readers of both kinds report alike</returns>
    public static bool IsManifest(byte[] content)
    {
        var text = "";
        try
        {
            text = TextFile.Decode(content);
            if (content.Length > SourceFiles.MaxBytes)
                return Marker().IsMatch(text);
            if (!text.Contains("kind") && !text.Contains("apiVersion"))
                return false; // saves parsing a Compose file twice
            return YamlReader.ReadAll(text, new ComposeFile("", "", ""), new ProblemList(), IsObject).Any(IsObject);
        }
        catch (Exception e) when (e is ComposeException or FormatException)
        {
            return Marker().IsMatch(text);
        }

        static bool IsObject(YamlValue document) => document is YamlMap map
            && (map.Find("apiVersion") ?? map.Find("kind")) is not null && map.Find("services") is null;
    }

    /// <summary>Skips empty documents and unpacks lists.</summary>
    /// <exception cref="ComposeException">a file is invalid</exception>
    public static ImmutableArray<Manifest> Read(IEnumerable<ManifestFile> files)
    {
        var (problems, manifests, total) = (new ProblemList(), new List<Manifest>(), 0L);
        foreach (var (file, content) in files)
        {
            var location = new SourceLocation(file, 0);
            if (content.Length > SourceFiles.MaxBytes)
                throw problems.Fatal(location,
                    $"the file is too large: the limit is {SourceFiles.MaxBytes} bytes. Split "
                    + "it into several files in one folder");
            if ((total += content.Length) > SourceFiles.MaxCombinedBytes)
                throw problems.Fatal(
                    location, $"the files exceed the total limit of {SourceFiles.MaxCombinedBytes / 1_000_000} MB");
            try
            {
                var text = TextFile.Decode(content);
                if (HasObjectInOtherEncoding(content, text))
                    throw problems.Fatal(location, "the file joins several encodings: save the file as UTF-8, or pass "
                        + "its parts separately");
                foreach (var document in YamlReader.ReadAll(text, file, problems))
                    Add(document, manifests, problems);
                if (SeparatorInLastValue().Match(text) is { Success: true, Index: var index })
                    problems.Warning(new SourceLocation(file, text.AsSpan(0, index).Count('\n') + 1), "the --- at the "
                        + "end of this line is part of the value: if it ends a file, add a newline before it");
            }
            catch (FormatException e)
            {
                problems.Error(location, e.Message);
            }
        }
        if (problems.HasErrors)
            throw new ComposeException(problems.All);
        if (manifests is [var first, ..])
            first.Warnings = problems.All;
        return [.. manifests];
    }

    /// <summary>UTF-8 or swapped bytes after UTF-16 are valid UTF-16, so their objects would be lost in a value.
    /// Only UTF-16 has NUL bytes, and U+FFFE is a swapped byte order mark.</summary>
    private static bool HasObjectInOtherEncoding(ReadOnlySpan<byte> content, string text) => content.Contains((byte)0)
        && (content.IndexOf("apiVersion"u8) >= 0 || text.Contains('\uFFFE', StringComparison.Ordinal));

    private static void Add(YamlValue document, List<Manifest> manifests, ProblemList problems)
    {
        if (document is { IsNull: true } or YamlMap { Entries.IsEmpty: true })
            return;
        if (document is not YamlMap body || TextOf(body, "kind") is not { } kind)
        {
            problems.Error(document.Location, "expected a Kubernetes object with the fields apiVersion and kind");
            return;
        }
        if (kind.EndsWith("List", StringComparison.Ordinal) && body.Entries.Any(entry => entry.Key == "items"))
        {
            if (body.Find("items") is not (null or YamlList))
                problems.Error(body.Location, $"{Excerpt.Of(kind)}: items: expected a list");
            foreach (var item in (body.Find("items") as YamlList)?.Items ?? [])
                Add(item, manifests, problems);
            return;
        }
        var metadata = body.Find("metadata") as YamlMap;
        if (TextOf(body, "apiVersion") is not { } version)
            problems.Error(body.Location, $"{Excerpt.Of(kind)}: apiVersion is missing");
        else if (TextOf(metadata, "name") is not { } name)
            problems.Error(body.Location, $"{Excerpt.Of(kind)}: metadata.name is missing"
                + (metadata?.Find("generateName") is null ? "" : "; generateName is not supported"));
        else
            manifests.Add(new Manifest
            {
                ApiVersion = version, Kind = kind, Name = name, Namespace = TextOf(metadata, "namespace") ?? "",
                Body = body,
            });
    }

    private static string? TextOf(YamlMap? map, string key) =>
        map?.Find(key) is YamlText { Text.Length: > 0 } text ? text.Text : null;

    /// <summary><c>80---</c> at the end of a document, but not <c>80----</c> or <c>80 # note---</c>.</summary>
    [GeneratedRegex(@"(?<=[^-\s])---(?=[\r\n]*\z|\r?\n---\s)(?<!#.*)")]
    private static partial Regex SeparatorInLastValue();

    [GeneratedRegex("""^apiVersion:|"apiVersion" ?:""", RegexOptions.Multiline)]
    private static partial Regex Marker();
}
