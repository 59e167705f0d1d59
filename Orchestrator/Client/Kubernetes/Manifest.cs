using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes;

/// <summary>The bytes of a YAML or JSON file, in any encoding that a Compose file may have.</summary>
public sealed record ManifestFile(ComposeFile File, byte[] Content);

/// <summary>One Kubernetes object.</summary>
public sealed class Manifest
{
    /// <summary>The field that replaces the data in <see cref="ToStoredText"/>.</summary>
    internal const string StoredKeys = "storedKeys";

    internal const string HookAnnotation = "helm.sh/hook";

    public required string ApiVersion { get; init; }

    public required string Kind { get; init; }

    public required string Name { get; init; }

    /// <summary>Empty if the object has no metadata.namespace.</summary>
    public required string Namespace { get; init; }

    public SourceLocation Location => Body.Location;

    internal YamlMap Body { get; init; } = null!;

    /// <summary>YAML warnings for all files that were read together. Only the first object has them.</summary>
    internal ImmutableArray<ComposeProblem> Warnings { get; set; } = [];

    /// <summary>YAML that parses to an equivalent object. A Secret or ConfigMap is written with its keys but no values,
    /// so it then refers to secrets or configs that already exist.</summary>
    public string ToStoredText() =>
        YamlWriter.Write(Kind is "Secret" or "ConfigMap" ? WithoutValues() : Body, escapeDollars: false);

    internal static StackSourceDto SourceOf(List<Manifest> all) => StoredSource.Of(
        all.Select(one => one.Location.Source.Name),
        hides => string.Join("---\n", all.Select(one => one.Kind == "Secret" || (hides && one.Kind == "ConfigMap")
            ? one.ToStoredText()
            : YamlWriter.Write((YamlMap)StoredSource.Rewrite(one.Body, one.Kind, hides), escapeDollars: false))));

    private YamlMap WithoutValues()
    {
        string[] dataFields = ["data", "stringData", "binaryData"];
        var keys = dataFields.SelectMany(dataField => (Body.Find(dataField) as YamlMap)?.Entries ?? [])
            .Select(entry => entry.Key)
            .Union((Body.Find(StoredKeys) as YamlList)?.Items.OfType<YamlText>().Select(key => key.Text) ?? [])
            .Select(key => new YamlText(key, IsQuoted: true, Location));
        // Keep only the identifying fields, because a misspelled data field may contain secret values too.
        var identity = Body.Entries.Where(entry => entry.Key is "apiVersion" or "kind" or "metadata");
        var body = new YamlMap([.. identity], Location).With(StoredKeys, new YamlList([.. keys], Location));
        if (Body.Find("metadata") is not YamlMap metadata || metadata.Find("annotations") is not YamlMap annotations)
            return body;
        // Other annotations may contain the values, as kubectl's last-applied-configuration does.
        YamlMap kept = new([.. annotations.Entries.Where(entry => entry.Key == HookAnnotation)], Location);
        return body.With("metadata", metadata.With("annotations", kept));
    }
}
