using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes;

public static partial class ManifestReader
{
    /// <summary>Whether the file holds Kubernetes objects rather than a Compose file. It need not be valid.</summary>
    public static bool IsManifest(byte[] content)
    {
        if (content.Length > SourceFiles.MaxBytes)
            return HasMarker(content);
        var text = "";
        try
        {
            text = MixedEncodings.Decode(content);
            if (!text.Contains("kind") && !text.Contains("apiVersion"))
                return false; // saves parsing a Compose file twice
            return ConcatenatedFiles.Read(text, new ComposeFile("", "", ""), new ProblemList()).OfType<YamlMap>()
                .Any(map => (map.Find("apiVersion") ?? map.Find("kind")) is not null && map.Find("services") is null);
        }
        catch (Exception e) when (e is ComposeException or FormatException)
        {
            return text.Length > 0 ? Marker().IsMatch(text) : HasMarker(content);
        }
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
                foreach (var document in ConcatenatedFiles.Read(MixedEncodings.Decode(content), file, problems))
                    Add(document, manifests, problems);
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

    /// <summary>For content that cannot be decoded. Without its NUL bytes, UTF-16 matches too.</summary>
    private static bool HasMarker(byte[] content) => Marker().IsMatch(
        System.Text.Encoding.Latin1.GetString([.. content.Take(SourceFiles.MaxBytes).Where(b => b is > 0 and < 128)]));

    [GeneratedRegex("""^apiVersion:|"apiVersion" ?:""", RegexOptions.Multiline)]
    private static partial Regex Marker();
}
