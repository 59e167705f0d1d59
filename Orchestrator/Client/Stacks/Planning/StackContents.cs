using System.Text;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>The top-level secrets or configs of a stack. Tracks which of them services use.</summary>
internal sealed class StackContents
{
    public const string Secrets = "secrets";
    public const string Configs = "configs";

    private readonly SortedDictionary<string, PlannedFile> _known = new(StringComparer.Ordinal);
    private readonly HashSet<string> _used = new(StringComparer.Ordinal);
    private readonly HashSet<string> _usedInBuilds = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _paths = new(StringComparer.Ordinal);
    private readonly string _kind;
    private readonly ProjectSources _project;

    public StackContents(Section root, string kind, StackNaming naming, ProjectSources project)
    {
        (_kind, _project) = (kind, project);
        // The managers reject names that differ only in case. Only external objects (no Request) may share a name.
        var keys = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, content) in root.Children(kind))
        {
            var planned = _known[key] = Plan(key, content, naming);
            if (!keys.TryAdd(planned.Name, key) && (planned.Request ?? _known[keys[planned.Name]].Request) is not null)
                content.Error($"the name {Excerpt.Of(planned.Name)} is already used by {kind}.{keys[planned.Name]}: "
                    + "rename one of the two, or remove the duplicate");
        }
    }

    /// <summary>The objects that the stack creates, and the external ones in use. Each name appears once.</summary>
    public ImmutableArray<PlannedFile> Planned =>
    [
        .. _known.Where(pair => _used.Contains(pair.Key)
                || (pair.Value.Request is not null && !_usedInBuilds.Contains(pair.Key)))
            .Select(pair => pair.Value).DistinctBy(file => file.Name),
    ];

    /// <summary>A service's references, sorted by name.</summary>
    public ImmutableArray<NamedFile> Of(Section service)
    {
        var references = new List<NamedFile>();
        foreach (var item in service.Items(_kind))
            if (item is YamlText text)
                AddReference(references, text.Text, text.Location, service, null);
            else if (service.Of(item, service.PathOf(_kind)) is { } part)
                AddReference(references, part.Text("source") ?? "", part.LocationOf("source"), service, part);
        foreach (var duplicates in references.GroupBy(reference => reference.Target.Name)
            .Where(group => group.Count() > 1))
            service.Error(
                _kind, $"{duplicates.Count()} entries have the target {duplicates.Key}: give each a different target");
        return [.. references.OrderBy(reference => reference.Name, StringComparer.Ordinal)];
    }

    /// <summary>Resolves a name in a label, and marks its object as used. An unknown name is kept.</summary>
    public string NameInCluster(string key)
    {
        if (!_known.TryGetValue(key, out var content))
            return key;
        _used.Add(key);
        return content.Name;
    }

    /// <summary>A secret that only builds use is not sent to the cluster.</summary>
    /// <returns>null if this host lacks its content; the path is null unless that is a file</returns>
    public (string? Path, ReadOnlyMemory<byte> Data)? UseInBuild(string key)
    {
        if (_known.GetValueOrDefault(key)?.Request is not { Driver: null, Data: { } data })
            return null;
        _usedInBuilds.Add(key);
        return (_paths.GetValueOrDefault(key), data);
    }

    private void AddReference(
        List<NamedFile> files, string key, SourceLocation location, Section service, Section? options)
    {
        var (target, uid, gid) = (options?.Text("target"), options?.Text("uid"), options?.Text("gid"));
        var mode = options is null ? null : FileModes.Of(options);
        if (options?.Text("env") is { } variable)
        {
            if ((target ?? uid ?? gid) is not null || mode is not null)
                options.Error("env", "cannot be combined with target, uid, gid or mode, which apply to a file");
            target = PodNames.VariableTarget + variable;
        }
        options?.ReportUnknownKeys();
        if (!_known.TryGetValue(key, out var content))
        {
            service.Error(_kind, $"\"{Excerpt.Of(key)}\" is not defined in the top-level \"{_kind}\" section. "
                + Suggestions.DidYouMean(Excerpt.Of(key), _known.Keys), location);
            return;
        }
        _used.Add(key);
        files.Add(new NamedFile(content.Name, new FileTargetDto
        {
            Name = target ?? key, Uid = uid ?? "0", Gid = gid ?? "0", Mode = mode ?? FileModes.ReadableByAll,
        }));
    }

    private PlannedFile Plan(string key, Section content, StackNaming naming)
    {
        if (ExternalName.Of(content, key) is { } external)
            return new PlannedFile(external, null, content.LocationOf("external"));
        var driver = _kind == Secrets && content.Text("driver") is { } name
            ? new DriverDto { Name = name, Options = content.Map("driver_opts") }
            : null;
        var request = new TaskFileSpecDto
        {
            Name = content.Text("name") ?? naming.NameOf(key),
            Labels = naming.Label(content.Map("labels")),
            Data = Data(key, content, hasDriver: driver is not null),
            Driver = driver,
            Templating = content.Text("template_driver") is { } templating ? new DriverDto { Name = templating } : null,
        };
        if (driver is not null && request.Templating is not null)
            content.Error("template_driver", "cannot be combined with driver: include the secret in a templated "
                + "config or secret instead");
        content.ReportUnknownKeys();
        StackNaming.CheckSecretOrConfigName(request.Name, content);
        return new PlannedFile(request.Name, request, content.Location);
    }

    private byte[] Data(string key, Section content, bool hasDriver)
    {
        var file = content.Text("file");
        var variable = content.Text("environment");
        var text = content.Text("content");
        var given = new[] { file, variable, text }.Count(source => source is not null) + (hasDriver ? 1 : 0);
        if (given != 1)
        {
            content.Error((given == 0 ? "no content is specified" : "more than one content source is specified")
                + ": set exactly one of file, environment, content or external: true");
            return [];
        }
        if (hasDriver)
            return [];
        byte[]? data = null;
        if (file is not null)
            data = ReadFile(key, content, file);
        else if ((text ?? ValueOf(content, variable!)) is { } value)
            data = Encoding.UTF8.GetBytes(value);
        var limit = _kind == Secrets ? TaskFileSpecDto.SecretBytes : TaskFileSpecDto.ConfigBytes;
        if (data?.Length >= limit)
            content.Error($"the content is too large ({data.Length} bytes): it must be smaller than {limit} bytes");
        else if (data?.Length == 0)
            // The managers reject empty data on creation, and treat an update without data as a label update.
            content.Error("the content is empty: at least one byte is required");
        return data ?? [];
    }

    /// <returns>null, with an error reported, if the variable is not set</returns>
    private string? ValueOf(Section content, string variable)
    {
        var value = _project.VariablesAt(content.Location).Find(variable);
        if (value is null)
            content.Error("environment", $"the variable {variable} is not set");
        return value;
    }

    /// <returns>null, with an error reported, if the file cannot be read</returns>
    private byte[]? ReadFile(string key, Section content, string file)
    {
        var location = content.LocationOf("file");
        var path = _paths[key] = _project.Sources.FullPath(file, location.Source.Folder);
        return _project.Sources.Read(path, location, maxBytes: int.MaxValue);
    }
}

/// <summary>A secret or a config as a file of a service's containers.</summary>
/// <param name="Name">the object's name in the cluster</param>
internal sealed record NamedFile(string Name, FileTargetDto Target);
