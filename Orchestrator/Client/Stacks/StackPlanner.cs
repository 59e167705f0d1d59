using Orchestrator.Client.Stacks.Planning;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks;

/// <summary>Converts Compose files to API requests, without contacting the cluster.</summary>
public static class StackPlanner
{
    public const string FileVariable = "COMPOSE_FILE";

    private const string ProfilesVariable = "COMPOSE_PROFILES";
    private const string NameVariable = "COMPOSE_PROJECT_NAME";

    /// <exception cref="ComposeException">the files have errors; lists all of them</exception>
    public static StackPlan Plan(ComposeInput input)
    {
        var problems = new ProblemList();
        var files = StackFiles.Of(input, problems, noInterpolate: false);
        var plan = Plan(files.Read(), problems, input, files.Project);
        return problems.HasErrors ? throw new ComposeException(problems.All) : plan with { Warnings = problems.All };
    }

    /// <summary>Merges the files into one equivalent file, with include and extends resolved.</summary>
    /// <exception cref="ComposeException">as <see cref="Plan(ComposeInput)"/></exception>
    public static string Merge(
        ComposeInput input, bool noInterpolate, Action<IEnumerable<ComposeProblem>>? warn = null)
    {
        var problems = new ProblemList();
        var files = StackFiles.Of(input, problems, noInterpolate);
        var merged = files.Read();
        // Users save the output in the working directory or beside the first file. Paths can stay relative only if
        // both are the same folder.
        var folder = files.Files[0].Folder == input.Folder ? input.Folder : "";
        if (problems.HasErrors)
            throw new ComposeException(problems.All);
        warn?.Invoke(problems.All);
        return YamlWriter.Write(new FullPaths(folder).Rewrite(merged), escapeDollars: !noInterpolate);
    }

    /// <returns>the files in <c>COMPOSE_FILE</c>, from the environment or the working directory's .env</returns>
    public static string[] FilesOfVariable(ComposeInput input)
    {
        // The problems of .env are reported when the project is read.
        var inFolder = input with { Files = ["compose.yaml"] };
        var variables = StackFiles.Of(inFolder, new ProblemList(), noInterpolate: false).Project.Variables;
        var separator = variables.Find("COMPOSE_PATH_SEPARATOR") is { Length: > 0 } text ? text : ":";
        return (variables.Find(FileVariable) ?? "").Split(separator, StringSplitOptions.RemoveEmptyEntries);
    }

    private static StackPlan Plan(YamlMap merged, ProblemList problems, ComposeInput input, ProjectSources project)
    {
        var root = new Section(merged, "", problems);
        root.Text("version"); // these two have no effect, but a key that is not read is reported as unknown
        root.Text("name");
        root.Ignore("models", "run the model as a service instead");
        var profiles = (project.Variables.Find(ProfilesVariable) ?? "").Split(',', StringSplitOptions.TrimEntries);
        var services = new ServiceSelection(root, [.. input.Profiles, .. profiles]);
        if (!input.Profiles.IsEmpty && !input.Profiles.Contains("*") && profiles.Except([.. input.Profiles, ""]).Any())
            root.Problems.Warning(root.Location, $"the profiles of {ProfilesVariable} are enabled too, although Docker "
                + "Compose would ignore them beside --profile");
        var semantics = root.Choice(SemanticsKey.Name, "swarm", "compose") switch
        {
            "swarm" => Semantics.Swarm,
            "compose" => Semantics.Compose,
            _ => Semantics.Unstated,
        };
        project = project with { IsCompose = semantics == Semantics.Compose, Stat = input.Stat };
        var stack = new Stack(root, new StackNaming(input.Name), project, services)
        {
            Builds = input.Builds, Semantics = semantics,
        };
        root.ReportUnknownKeys();
        var enabled = services.Enabled;
        ImmutableArray<PlannedService> planned =
            [.. ServiceOrder.Sort(enabled).SelectMany(key => ServicePlanner.Plan(key, enabled[key], stack))];
        if (stack.IsCompose)
        {
            StackAliases.RequireUniqueContainerNames(services);
            new ComposeVolumes(input.Name, planned, imageVolumes: _ => []).Apply();
            stack.ShortBindSources.Label(planned);
        }
        SingleHostAssumptions.Warn(planned, stack.Networks.Used, root.Problems);
        var folder = Path.GetDirectoryName(Path.GetFullPath(input.Files[0], input.Folder)) ?? "/";
        return new StackPlan
        {
            Name = input.Name,
            Semantics = semantics,
            Services = planned,
            // Must precede Networks, because a service name may be a network's only user.
            ServiceNames = StackServiceNames.Plan(root, stack, planned),
            Networks = stack.Networks.Used,
            // Must precede Secrets, because a backup policy may be a secret's only user.
            Backups = stack.Volumes.PlanBackups(stack, input.Name),
            Secrets = stack.Secrets.Planned,
            Configs = stack.Configs.Planned,
            DisabledServices = [.. services.Disabled.Keys.Select(stack.Naming.HostNameOf)],
            LocalFolders = [.. stack.LocalFolders],
            BuildableImages = [.. stack.BuildableImages],
            GeneratedImages = [.. stack.GeneratedImages],
            ExplicitlyWritable = [.. stack.ExplicitlyWritable],
            PathVolumes = stack.PathVolumes.ToImmutableSortedDictionary(StringComparer.Ordinal),
            Folder = folder,
            ProjectPaths = stack.ProjectPaths.ToImmutableSortedDictionary(
                path => path.Key,
                path => path.Value is ['~', ..] ? path.Value.TrimEnd('/') : Relative(path.Key, folder),
                StringComparer.Ordinal),
            Warnings = [],
            Source = StoredSource.Of(merged, folder, [.. input.Files, .. input.EnvironmentFiles]),
            Variables = [.. VariableUses.Of(merged, stack)],
        };
    }

    private static string Relative(string path, string folder) =>
        $"./{Path.GetRelativePath(folder, path).TrimEnd('/')}";

    /// <summary>The selected files, before they are read.</summary>
    private sealed record StackFiles(ImmutableArray<ComposeFile> Files, ProjectSources Project, ProblemList Problems)
    {
        public static StackFiles Of(ComposeInput input, ProblemList problems, bool noInterpolate)
        {
            var sources = new SourceFiles(input, problems);
            var paths = input.Files.Select(path => Path.GetFullPath(path, input.Folder)).ToImmutableArray();
            var folder = paths.IsEmpty ? input.Folder : Path.GetDirectoryName(paths[0]) ?? "/";
            var location = new SourceLocation(sources.Describe(folder, folder), 0);
            if (paths.IsEmpty)
                throw problems.Fatal(location, "no Compose file is specified");
            var variables = ReadVariables(input, sources, location, problems, noInterpolate);
            return new StackFiles(
                [.. paths.Select(path => sources.Describe(path, folder))], new ProjectSources(sources, variables),
                problems);
        }

        public YamlMap Read() =>
            new ProjectReader(Project.Sources, Problems, includeChain: [], Project.Variables).Read(Files);

        /// <summary>Layers the variables: the environment, the project name, then the env files or .env.</summary>
        /// <param name="origin">the location of the project folder</param>
        private static ProjectVariables ReadVariables(
            ComposeInput input, SourceFiles sources, SourceLocation origin, ProblemList problems, bool noInterpolate)
        {
            var builtIn = new Dictionary<string, string?> { [NameVariable] = input.Name is "" ? null : input.Name };
            var listed = input.EnvironmentFiles.IsEmpty
                ? [.. (input.Variable("COMPOSE_ENV_FILES") ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries)]
                : input.EnvironmentFiles;
            var envFiles = listed.Select(path => Path.GetFullPath(path, input.Folder)).ToImmutableArray();
            var readsDefault = envFiles.IsEmpty
                && input.Variable("COMPOSE_DISABLE_ENV_FILE") is not ("1" or "t" or "T" or "true" or "True" or "TRUE");
            var variables = new ProjectVariables(input.Variable, builtIn) { AreLiteral = noInterpolate }
                .WithFiles(envFiles, origin, sources, problems, areRequired: true);
            var projectFolder = origin.Source.Folder;
            string[] folders = input.IsSelectedByVariable ? [input.Folder, projectFolder] : [projectFolder];
            foreach (var folder in readsDefault ? folders.Distinct() : [])
                variables = variables.WithFiles(
                    [Path.Join(folder, ProjectVariables.DefaultFile)], origin, sources, problems);
            return variables;
        }
    }
}
