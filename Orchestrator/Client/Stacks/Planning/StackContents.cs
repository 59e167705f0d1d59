using System.Text;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>The top-level secrets or configs of a Compose file. Tracks which of them services use. In the types
/// <see cref="PlannedFile"/> and <see cref="NamedFile"/>, "file" means a secret or config.</summary>
internal sealed class StackContents
{
    public const string Secrets = "secrets";
    public const string Configs = "configs";

    private readonly SortedDictionary<string, PlannedFile> _byKey = new(StringComparer.Ordinal);
    private readonly HashSet<string> _used = new(StringComparer.Ordinal);
    private readonly HashSet<string> _usedInBuilds = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _paths = new(StringComparer.Ordinal);
    private readonly string _kind;
    private readonly ProjectSources _project;

    public StackContents(Section root, string kind, StackNaming naming, ProjectSources project)
    {
        (_kind, _project) = (kind, project);
        // The managers reject names that differ only in case. Only external objects may share a name.
        var keys = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, definition) in root.Children(kind))
        {
            var planned = _byKey[key] = Plan(key, definition, naming);
            var isNameTaken = !keys.TryAdd(planned.Name, key);
            if (isNameTaken && !(IsExternal(planned) && IsExternal(_byKey[keys[planned.Name]])))
                definition.Error($"the name {Excerpt.Of(planned.Name)} is already used by {kind}.{keys[planned.Name]}: "
                    + "rename one of the two, or remove the duplicate");
        }
    }

    /// <summary>The objects to deploy, each name once. Complete only after all references have been read.</summary>
    public ImmutableArray<PlannedFile> Planned =>
        [.. _byKey.Keys.Where(IsDeployed).Select(key => _byKey[key]).DistinctBy(planned => planned.Name)];

    /// <summary>An object that no service uses is still created, unless it is external or meant for a build.</summary>
    private bool IsDeployed(string key) =>
        _used.Contains(key) || (!IsExternal(_byKey[key]) && !_usedInBuilds.Contains(key));

    private static bool IsExternal(PlannedFile planned) => planned.Request is null;

    /// <summary>A service's references, sorted by name.</summary>
    /// <param name="user">of the container</param>
    public ImmutableArray<NamedFile> Of(Section service, string? user)
    {
        var references = new List<NamedFile>();
        foreach (var item in service.Items(_kind))
            if (item is YamlText text)
                AddReference(references, text.Text, text.Location, service, null, user);
            else if (service.Of(item, service.PathOf(_kind)) is { } part)
                AddReference(references, part.Text("source") ?? "", part.LocationOf("source"), service, part, user);
        foreach (var duplicates in references.GroupBy(reference => reference.Target.Name)
            .Where(group => group.Count() > 1))
            service.Error(
                _kind, $"{duplicates.Count()} entries have the target {duplicates.Key}: give each a different target");
        return [.. references.OrderBy(reference => reference.Name, StringComparer.Ordinal)];
    }

    /// <summary>Resolves a name in a label, and marks its object as used. An unknown name is kept.</summary>
    public string NameInCluster(string key)
    {
        if (!_byKey.TryGetValue(key, out var planned))
            return key;
        _used.Add(key);
        return planned.Name;
    }

    /// <summary>A secret that only builds use is not sent to the cluster.</summary>
    /// <returns>null if this host lacks its content; the path is null unless that is a file</returns>
    public (string? Path, ReadOnlyMemory<byte> Data)? UseInBuild(string key)
    {
        if (_byKey.GetValueOrDefault(key)?.Request is not { Driver: null, Data: { } data })
            return null;
        _usedInBuilds.Add(key);
        return (_paths.GetValueOrDefault(key), data);
    }

    private void AddReference(
        List<NamedFile> references, string key, SourceLocation location, Section service, Section? options,
        string? user)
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
        if (!_byKey.TryGetValue(key, out var planned))
        {
            service.Error(_kind, $"\"{Excerpt.Of(key)}\" is not defined in the top-level \"{_kind}\" section. "
                + Suggestions.DidYouMean(Excerpt.Of(key), _byKey.Keys), location);
            return;
        }
        _used.Add(key);
        var defaults = DefaultPermissions(key, user);
        references.Add(new NamedFile(planned.Name, new FileTargetDto
        {
            Name = target ?? key, Uid = uid ?? defaults.Uid, Gid = gid ?? defaults.Gid, Mode = mode ?? defaults.Mode,
        }));
    }

    /// <summary>Docker Compose mounts the file itself. Its owner differs between checkouts, so it is kept only if the
    /// container could not read the file otherwise.</summary>
    private (string Uid, string Gid, uint Mode) DefaultPermissions(string key, string? user)
    {
        if (!_project.IsCompose || !_paths.TryGetValue(key, out var path)
            || _project.Stat(path) is not { Kind: PathKind.File } file)
            return ("0", "0", FileModes.ReadableByAll);
        var mode = (uint)file.Mode & FileModes.Permissions;
        if (file.Mode.HasFlag(UnixFileMode.OtherRead))
            return ("0", "0", mode);
        var ids = (user ?? "").Split(':');
        return ids.All(id => id.Length > 0 && id.All(char.IsAsciiDigit))
            ? (ids[0], ids[^1], mode)
            : ($"{(uint)file.User}", $"{(uint)file.Group}", mode);
    }

    private PlannedFile Plan(string key, Section definition, StackNaming naming)
    {
        if (ExternalName.Of(definition, key) is { } external)
            return new PlannedFile(external, null, definition.LocationOf("external"));
        var driver = _kind == Secrets && definition.Text("driver") is { } name
            ? new DriverDto { Name = name, Options = definition.Map("driver_opts") }
            : null;
        var request = new TaskFileSpecDto
        {
            Name = definition.Text("name") ?? naming.NameOf(key),
            Labels = naming.Label(definition.Map("labels")),
            Data = Data(key, definition, hasDriver: driver is not null),
            Driver = driver,
            Templating = definition.Text("template_driver") is { } engine ? new DriverDto { Name = engine } : null,
        };
        if (driver is null && request.Data is { IsEmpty: true } && _project.IsCompose)
            request.Labels = naming.Label(request.Labels).SetItem(FileLabels.AllowEmpty, "true");
        if (driver is not null && request.Templating is not null)
            definition.Error("template_driver", "cannot be combined with driver: include the secret in a templated "
                + "config or secret instead");
        definition.ReportUnknownKeys();
        StackNaming.CheckSecretOrConfigName(request.Name, definition);
        return new PlannedFile(request.Name, request, definition.Location);
    }

    private byte[] Data(string key, Section definition, bool hasDriver)
    {
        var file = definition.Text("file");
        var variable = definition.Text("environment");
        var text = definition.Text("content");
        var sources = new[] { file, variable, text }.Count(source => source is not null) + (hasDriver ? 1 : 0);
        if (sources != 1)
        {
            definition.Error((sources == 0 ? "no content is specified" : "more than one content source is specified")
                + ": set exactly one of file, environment, content or external: true");
            return [];
        }
        if (hasDriver)
            return [];
        byte[]? data = null;
        if (file is not null)
            data = ReadFile(key, definition, file);
        else if ((text ?? ValueOf(definition, variable!)) is { } value)
            data = Encoding.UTF8.GetBytes(value);
        var limit = _kind == Secrets ? TaskFileSpecDto.SecretBytes : TaskFileSpecDto.ConfigBytes;
        if (data?.Length >= limit)
            definition.Error($"the content is too large ({data.Length} bytes): it must be smaller than {limit} bytes");
        else if (data?.Length == 0 && !_project.IsCompose)
            // The managers reject empty data on creation, and treat an update without data as a label update.
            definition.Error($"the content is empty: that requires the top-level key {SemanticsKey.Compose}");
        return data ?? [];
    }

    private string? ValueOf(Section definition, string variable)
    {
        var value = _project.VariablesAt(definition.Location).Find(variable);
        if (value is null)
            definition.Error("environment", $"the variable {variable} is not set");
        return value;
    }

    /// <returns>null, with an error reported, if the file cannot be read</returns>
    private byte[]? ReadFile(string key, Section definition, string file)
    {
        var location = definition.LocationOf("file");
        var path = _paths[key] = _project.Sources.FullPath(file, location.Source.Folder);
        return _project.Sources.Read(path, location, maxBytes: int.MaxValue);
    }
}

/// <summary>A service's reference to a secret or config, by the object's name in the cluster.</summary>
internal sealed record NamedFile(string Name, FileTargetDto Target);
