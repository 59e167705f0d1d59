using System.Text;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>The Docker secret or config that holds one data entry (key) of a Kubernetes Secret or ConfigMap.</summary>
internal sealed record KeyFile(string Kind, string Name);

/// <summary>Maps each data key of a namespace's Secrets and ConfigMaps to a Docker secret or config to deploy. The
/// type names call those "files", because a container mounts each as one file.</summary>
internal sealed class KeyFiles
{
    public const string Secret = "Secret";
    public const string ConfigMap = "ConfigMap";

    private const int MaxKeyLength = 253;

    private readonly ObjectSet _input;
    private readonly Dictionary<(string Kind, string Name), SortedDictionary<string, KeyFile>> _manifestKeys = [];
    private readonly Dictionary<KeyFile, PlannedFile> _toDeploy = [];

    public KeyFiles(ObjectSet set)
    {
        _input = set;
        foreach (var obj in set.All(Secret).Concat(set.All(ConfigMap)))
            Add(obj);
    }

    public ImmutableArray<PlannedFile> Planned(string kind) =>
    [
        .. _toDeploy.Where(pair => pair.Key.Kind == kind).Select(pair => pair.Value)
            .OrderBy(file => file.Name, StringComparer.Ordinal),
    ];

    public bool Has(string kind, Field name) =>
        _manifestKeys.ContainsKey((kind, name.Text!)) || _input.FindExisting(kind, name) is not null;

    /// <summary>Finds a key in the manifests, or else in the cluster, and makes the plan refer to it.</summary>
    /// <returns>null if the object or its key does not exist, which is not reported</returns>
    public KeyFile? TryUse(string kind, Field name, string key)
    {
        if (_manifestKeys.TryGetValue((kind, name.Text!), out var keys))
            return keys.GetValueOrDefault(key);
        if (_input.FindExisting(kind, name) is not { } existing)
            return null;
        var owner = existing.Stack is null ? existing.Name : $"{existing.Stack}_{existing.Name}";
        string[] dockerNames = [ObjectNames.OfFile(owner, key), ObjectNames.OfFile(owner, key, isAmbiguous: true)];
        if (Array.Find(dockerNames, existing.Files.Contains) is not { } found)
            return null;
        var file = new KeyFile(kind, found);
        _toDeploy.TryAdd(file, new PlannedFile(found, Request: null, name.Location)); // null: do not create it
        return file;
    }

    public IEnumerable<KeyValuePair<string, KeyFile>> AllKeys(string kind, Field name, bool isOptional)
    {
        if (_manifestKeys.TryGetValue((kind, name.Text!), out var keys))
            return keys;
        if (_input.FindExisting(kind, name) is { } existing)
            return KeysInCluster(existing, name);
        if (isOptional)
            WarnOptional(kind, name);
        else
            _input.ReportMissing(kind, name);
        return [];
    }

    /// <summary>Finds a key, or reports why it cannot. If its object has no manifest, a required key becomes
    /// an external secret or config, which must exist in the cluster at deployment.</summary>
    public KeyFile? Resolve(string kind, Field name, Field key, bool isOptional)
    {
        if (TryUse(kind, name, key.Text!) is { } found)
            return found;
        if (_manifestKeys.TryGetValue((kind, name.Text!), out var keys))
        {
            if (!isOptional)
                key.Error($"{kind} {name.Text} has no key {Excerpt.Of(key.Text!)}. "
                    + Suggestions.DidYouMean(Excerpt.Of(key.Text!), keys.Keys));
            return null;
        }
        var objectExists = Has(kind, name);
        if (isOptional)
        {
            if (!objectExists)
                WarnOptional(kind, name);
            return null;
        }
        var file = new KeyFile(kind, ObjectNames.OfFile(name.Text!, key.Text!));
        var command = kind == Secret ? "secret" : "config";
        if (_toDeploy.TryAdd(file, new PlannedFile(file.Name, Request: null, name.Location)) && !objectExists)
            name.Warn($"{kind} {Excerpt.Of(name.Text!)} is not defined, so its key must exist in the cluster: "
                + $"swarmnet {command} create --namespace {_input.Namespace} {file.Name} FILE");
        return file;
    }

    /// <summary>Adds a templated config for one file of a downward API volume.</summary>
    public KeyFile AddTemplate(Workload workload, string key, string template, Field source)
    {
        var file = new KeyFile(ConfigMap, ObjectNames.OfFile($"{workload.ServiceName}.pod", key));
        var request = SpecOf(file, workload.Source, Encoding.UTF8.GetBytes(template));
        request.Templating = new DriverDto { Name = "golang" };
        _toDeploy[file] = new PlannedFile(file.Name, request, source.Location);
        return file;
    }

    private static void WarnOptional(string kind, Field name) =>
        name.Warn($"the optional {kind} {Excerpt.Of(name.Text!)} is not defined, so it is left out");

    private static byte[] Decode(Field value)
    {
        try
        {
            return Convert.FromBase64String(value.Text ?? "");
        }
        catch (FormatException)
        {
            value.Error("is not valid base64: encode it, or move it to stringData in a Secret");
            return [];
        }
    }

    private SortedDictionary<string, KeyFile> KeysInCluster(ExistingObject existing, Field name)
    {
        var keys = new SortedDictionary<string, KeyFile>(StringComparer.Ordinal);
        foreach (var key in existing.Keys)
            if (TryUse(existing.Kind, name, key) is { } file)
                keys[key] = file;
        if (existing.Files.Except(keys.Values.Select(file => file.Name)).FirstOrDefault() is { } hashed)
            name.Error($"the keys of {existing.Kind} {existing.Name} cannot be listed, because the name {hashed} is "
                + "shortened: refer to single keys, or add the object to the files"); // the manifest files
        return keys;
    }

    private void Add(KubernetesObject obj)
    {
        var (root, isSecret) = (obj.Root, obj.Kind == Secret);
        var values = new Dictionary<string, (Field Field, byte[]? Data)>(StringComparer.Ordinal);
        foreach (var key in root[Manifest.StoredKeys].Items) // keys without values, which exist in the cluster
            values[key.Text ?? ""] = (key, null);
        foreach (var (key, value) in root[isSecret ? "data" : "binaryData"].Entries)
            values[key] = (value, Decode(value));
        foreach (var (key, value) in root[isSecret ? "stringData" : "data"].Entries)
            values[key] = (value, Encoding.UTF8.GetBytes(value.Text ?? ""));

        var caseVariants = values.Keys.CountBy(key => key, StringComparer.OrdinalIgnoreCase)
            .ToDictionary(StringComparer.OrdinalIgnoreCase);
        var keys = _manifestKeys[(obj.Kind, obj.Name)] = new(StringComparer.Ordinal);
        var limit = isSecret ? TaskFileSpecDto.SecretBytes : TaskFileSpecDto.ConfigBytes;
        foreach (var (key, (field, data)) in values)
        {
            if (key is "" or "." or ".." or { Length: > MaxKeyLength }
                || !key.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
                field.Error("a key may have only letters, digits, hyphens, underscores and dots");
            if (data?.Length >= limit)
                field.Error($"the value has {data.Length} bytes: it must be smaller than {limit} bytes");
            var name = ObjectNames.OfFile(_input.Prefixed(obj.Name), key, caseVariants[key] > 1);
            var file = keys[key] = new KeyFile(obj.Kind, name);
            _toDeploy[file] = new PlannedFile(name, data is null ? null : SpecOf(file, obj, data), field.Location);
        }
    }

    private TaskFileSpecDto SpecOf(KeyFile file, KubernetesObject owner, byte[] data) => new()
    {
        Name = file.Name,
        Labels = data.Length > 0 ? _input.LabelsOf(owner)
            : _input.LabelsOf(owner).SetItem(FileLabels.AllowEmpty, "true"),
        Data = data,
    };
}
