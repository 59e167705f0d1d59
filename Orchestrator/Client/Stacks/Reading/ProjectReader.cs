namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Reads Compose files, interpolates and merges them, and resolves include and extends.</summary>
internal sealed class ProjectReader(
    SourceFiles sources, ProblemList problems, ImmutableArray<string> includeChain, ProjectVariables variables)
{
    private const int MaxDepth = 32;
    private const int MaxServices = 1000;
    private const string Extends = "extends";

    private readonly Dictionary<string, YamlMap?> _servicesByFile = new(StringComparer.Ordinal);

    /// <exception cref="ComposeException">a file is missing or is not a Compose file</exception>
    public YamlMap Read(ImmutableArray<ComposeFile> files)
    {
        var (local, included) = (new List<YamlMap>(), new List<YamlMap>());
        foreach (var file in files)
        {
            var next = ReadFile(file, new SourceLocation(file, 0)) ?? throw new ComposeException(problems.All);
            if (next.Find("include") is { } include)
                included.AddRange(ShortForms.List(include).Items.Select(item => Include(item, file)).OfType<YamlMap>());
            local.Add(next.Without("include"));
        }
        // Some services resolve their extends only after the merge, because deployed stacks depend on that order.
        var late = LateExtends.Find(local, problems);
        var merged = local.Select(file => ResolveExtends(file, late))
            .Aggregate((all, next) => FileMerge.Merge(all, next));
        var model = ResolveExtends(merged, skipped: []);
        foreach (var semantics in included.Select(file => file.Find(SemanticsKey.Name)).OfType<YamlText>())
            if ((model.Find(SemanticsKey.Name) as YamlText)?.Text != semantics.Text)
                problems.Error(semantics.Location, $"{SemanticsKey.Name}: applies to the whole stack, so the including "
                    + "file must have the same value");
        return included.Count == 0 ? model : Override(included.Aggregate(JoinIncluded), model);
    }

    private YamlMap? ReadFile(ComposeFile file, SourceLocation origin)
    {
        if (sources.ReadText(file.Path, origin) is not { } text)
            return null;
        sources.Variables.TryAdd(file, variables);
        var value = YamlReader.Read(text, file, problems);
        if (value is not YamlMap map)
            throw problems.Fatal(value.Location,
                $"the file {(value.IsNull ? "is empty" : $"is {Excerpt.Kind(value)}")}: "
                + "a Compose file must be a map with a top-level \"services\" section");
        MisplacedExtensions.CheckTopLevel(map, problems);
        return variables.AreLiteral ? map : new Interpolation(variables, problems).Apply(map);
    }

    private YamlMap? Include(YamlValue value, ComposeFile parent)
    {
        WarnAboutUnknownKeys(value, "include", "path", "project_directory", "env_file");
        var paths = value is YamlMap map ? map.Find("path") : value;
        var files = Texts(paths).Select(path => sources.FullPath(path, parent.Folder)).ToImmutableArray();
        if (files.IsEmpty)
        {
            problems.Error(value.Location, "include requires a file path, such as - ./db/compose.yml");
            return null;
        }
        if (files.FirstOrDefault(path => path == parent.Path || includeChain.Contains(path)) is { } cycle)
            throw problems.Fatal(value.Location, $"{cycle} includes itself");
        if (includeChain.Length >= MaxDepth)
            throw problems.Fatal(value.Location, $"includes are nested more than {MaxDepth} files deep");
        var folder = value is YamlMap options && options.Find("project_directory") is YamlText given
            ? sources.FullPath(given.Text, parent.Folder)
            : Path.GetDirectoryName(files[0]) ?? "/";
        var nested = variables.WithFiles(EnvironmentFiles(value, parent, folder), value.Location, sources, problems);
        return new ProjectReader(sources, problems, [.. includeChain.Union([parent.Path]), .. files], nested)
            .Read([.. files.Select(path => sources.Describe(path, folder))]);
    }

    private ImmutableArray<string> EnvironmentFiles(YamlValue include, ComposeFile parent, string folder) =>
        include is YamlMap options && options.Find("env_file") is { } paths
            ? [.. Texts(paths).Select(path => sources.FullPath(path, parent.Folder))]
            : [Path.Join(folder, ProjectVariables.DefaultFile)];

    private static IEnumerable<string> Texts(YamlValue? value) =>
        value is null ? [] : ShortForms.List(value).Items.OfType<YamlText>().Select(text => text.Text);

    /// <summary>As in Docker Compose, the including files may add settings to the included objects.</summary>
    private static YamlMap Override(YamlMap included, YamlMap model)
    {
        foreach (var section in included.Entries)
            if (section.Value is YamlMap includedSection && !Interpolation.IsIgnored(section.Key))
                model = model.With(section.Key, model.Find(section.Key) is YamlMap localSection
                    ? FileMerge.Merge(includedSection, localSection, section.Key)
                    : includedSection);
        return model;
    }

    /// <summary>Included files may not override each other's objects, which would be hard to debug.</summary>
    private YamlMap JoinIncluded(YamlMap joined, YamlMap next)
    {
        var definitions = new IncludedDefinitions(sources, variables.AreLiteral);
        foreach (var section in next.Entries)
        {
            if (section.Value is not YamlMap others || Interpolation.IsIgnored(section.Key))
                continue;
            var earlier = joined.Find(section.Key) as YamlMap ?? new YamlMap([], section.Value.Location);
            var seen = earlier.Entries.ToDictionary(entry => entry.Key, StringComparer.Ordinal);
            var added = new List<YamlEntry>();
            foreach (var entry in others.Entries)
                if (!seen.TryGetValue(entry.Key, out var first))
                    added.Add(entry);
                else if (!definitions.AreEqual(section.Key, first, entry))
                    problems.Error(first.KeyLocation, $"{section.Key}.{entry.Key} is defined differently in the "
                        + $"included file {entry.KeyLocation}: rename one of the two, or override it in a later file "
                        + "of the same include path list");
            joined = joined.With(section.Key, new YamlMap([.. earlier.Entries, .. added], earlier.Location));
        }
        return joined;
    }

    private YamlMap ResolveExtends(YamlMap model, HashSet<string> skipped)
    {
        if (model.Find("services") is not YamlMap services)
            return model;
        if (services.Entries.Length > MaxServices)
            throw problems.Fatal(services.Location, $"there are more than {MaxServices} services");
        var entries = ImmutableArray.CreateBuilder<YamlEntry>(services.Entries.Length);
        var size = 0L;
        foreach (var entry in services.Entries)
        {
            var value = entry.Value is YamlMap service && !skipped.Contains(entry.Key)
                ? ResolveService(service, services, 0) with { Tag = service.Tag }
                : entry.Value;
            size += value.Size;
            if (size > YamlReader.MaxSize)
                throw problems.Fatal(entry.KeyLocation, "with extends resolved, the services are larger than "
                    + $"{YamlReader.MaxSize / 1_000_000} MB");
            entries.Add(entry with { Value = value });
        }
        return model.With("services", new YamlMap(entries.ToImmutable(), services.Location) { Tag = services.Tag });
    }

    private YamlMap ResolveService(YamlMap service, YamlMap siblings, int depth)
    {
        if (service.Find(Extends) is not { } extends)
            return service;
        var local = service.Without(Extends);
        if (depth > MaxDepth)
            throw problems.Fatal(
                extends.Location, $"the service extends itself, or extends is nested more than {MaxDepth} deep");
        WarnAboutUnknownKeys(extends, Extends, "service", "file");
        var name = extends is YamlMap map ? map.Find("service") : extends;
        if (name is not YamlText { Text: var baseName })
        {
            problems.Error(extends.Location, "extends requires a service name, as in extends: { service: base }");
            return local;
        }
        if (extends is YamlMap options && options.Find("file") is YamlText file)
        {
            if (ReadExtendedServices(file) is not { } other)
                return local;
            siblings = other;
        }
        if (siblings.Find(baseName) is YamlMap found)
            return FileMerge.Merge(ResolveService(found, siblings, depth + 1), local, FileMerge.Service);
        problems.Error(name.Location, $"cannot extend service {baseName}: it is not defined. "
            + Suggestions.DidYouMean(Excerpt.Of(baseName), siblings.Entries.Select(entry => entry.Key)));
        return local;
    }

    /// <summary>Only our own extensions are errors, because deployed stacks may have such files.</summary>
    private void WarnAboutUnknownKeys(YamlValue value, string path, params string[] known)
    {
        foreach (var entry in (value as YamlMap)?.Entries ?? [])
            if (MisplacedExtensions.IsSwarmnetKey(entry.Key))
                problems.Error(entry.KeyLocation,
                    $"{path}.{Excerpt.Of(entry.Key)}: unknown key. {MisplacedExtensions.AdviceFor(entry.Key, known)}");
            else if (!known.Contains(entry.Key) && !Interpolation.IsExtension(entry.Key))
                problems.Warning(entry.KeyLocation, $"{path}.{Excerpt.Of(entry.Key)}: has no effect: the valid keys "
                    + $"are {string.Join(", ", known)}");
    }

    private YamlMap? ReadExtendedServices(YamlText file)
    {
        var path = sources.FullPath(file.Text, file.Location.Source.Folder);
        if (!_servicesByFile.TryGetValue(path, out var services))
        {
            var folder = Path.GetDirectoryName(path) ?? "/";
            var model = ReadFile(sources.Describe(path, folder), file.Location);
            _servicesByFile[path] = services = model?.Find("services") as YamlMap;
            if (model is not null && services is null)
                problems.Error(file.Location, $"{path} has no services");
        }
        return services;
    }
}
