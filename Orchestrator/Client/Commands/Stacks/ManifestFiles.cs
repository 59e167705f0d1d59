using System.Text.RegularExpressions;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Commands.Stacks;

internal static partial class ManifestFiles
{
    /// <summary>Guards against loops of symbolic links.</summary>
    private const int MaxDepth = 16;

    /// <summary>Whether a stack's files are manifests. An unreadable file is reported when it is read.</summary>
    public static bool AreManifests(InputFiles files) =>
        files.Named.Any(name => FileErrors.OrElse(() => HasManifests(files, name), fallback: false));

    /// <returns>at least one object</returns>
    /// <exception cref="CliException">a file is missing, too large or invalid</exception>
    public static ImmutableArray<Manifest> Read(Invocation cli, InputFiles files, bool isRecursive = false)
    {
        var manifests = ComposeFiles.Read(
            cli, () => ManifestReader.Read(Contents(files, isRecursive)), areManifests: true);
        return manifests.IsEmpty
            ? throw CliException.Usage(
                "the files contain no Kubernetes objects, so nothing was sent", $"in {string.Join(", ", files.Named)}")
            : manifests;
    }

    /// <summary>Prints the warnings.</summary>
    public static ManifestPlan Plan(
        Invocation cli, string stack, string ns, ImmutableArray<Manifest> manifests,
        IReadOnlyList<ExistingObject>? existing, GatewayPortsDto? gateway = null)
    {
        var input = new ManifestInput
        {
            Stack = stack, Namespace = ns, Manifests = manifests, Existing = existing, Gateway = gateway ?? new(),
        };
        var plan = ComposeFiles.Read(cli, () => ManifestPlanner.Plan(input), areManifests: true);
        ComposeFiles.Warn(cli, plan.Warnings);
        return plan;
    }

    private static bool HasManifests(InputFiles files, string name)
    {
        if (name.Length == 0)
            return false;
        var path = files.FullPath(name);
        if (name != InputFiles.StandardInput && files.Context.ListFolder(path) is not null)
            return true; // only manifests are read from folders
        if (files.Read(path) is not { } content)
            return false;
        return ManifestReader.IsManifest(content) || (files.Named is [InputFiles.StandardInput] && IsBlank(content));
    }

    private static List<ManifestFile> Contents(InputFiles files, bool isRecursive)
    {
        var problems = new ProblemList();
        var sources = new SourceFiles(files.ToInput("", []), problems);
        var contents = new List<ManifestFile>();
        foreach (var path in files.Named.SelectMany(name => PathsOf(files, name, isRecursive)).Distinct())
        {
            var location = new SourceLocation(sources.Describe(path), 0);
            if (sources.Read(path, location) is not { } content)
                continue;
            if (files.IsStandardInput(path) && IsBlank(content))
                throw CliException.Usage(
                    "standard input is empty, so nothing was sent", null, "Check the command before the pipe.");
            if (ComposeKey().IsMatch(TextOf(content) ?? "") && !ManifestReader.IsManifest(content))
                problems.Error(location, "this is a Compose file, which cannot be mixed with Kubernetes manifests or "
                    + $"read from a folder: deploy it with swarmnet stack deploy -c {location} STACK");
            contents.Add(new ManifestFile(location.Source, content));
        }
        return problems.HasErrors ? throw new ComposeException(problems.All) : contents;
    }

    private static IEnumerable<string> PathsOf(InputFiles files, string name, bool isRecursive)
    {
        if (name.Length == 0)
            throw CliException.Usage("the file name is empty");
        if (name.StartsWith("http://", StringComparison.Ordinal)
            || name.StartsWith("https://", StringComparison.Ordinal))
            throw CliException.Usage("manifests are not read from URLs", null,
                "Download the file first, or use a pipe: curl -fsSL URL | swarmnet apply -f -");
        var path = files.FullPath(name);
        return name != InputFiles.StandardInput && List(files, path) is { } entries
            ? InFolder(files, path, entries, isRecursive, depth: 0)
            : [path];
    }

    private static IEnumerable<string> InFolder(
        InputFiles files, string folder, IReadOnlyList<string> entries, bool isRecursive, int depth)
    {
        var shown = Path.GetRelativePath(files.Context.Folder, folder);
        if (entries.Any(name => name is "kustomization.yaml" or "kustomization.yml" or "Kustomization"))
            throw NotRendered("a Kustomize folder", shown, $"kustomize build {shown}");
        if (entries.Contains("Chart.yaml"))
            throw NotRendered("a Helm chart", shown, $"helm template RELEASE {shown}");
        if (depth > MaxDepth)
            throw CliException.Usage($"folders are nested more than {MaxDepth} levels deep", $"at {shown}");
        foreach (var name in entries.Where(name => !name.StartsWith('.')).Order(StringComparer.Ordinal))
        {
            var path = Path.Join(folder, name);
            var isManifest = Path.GetExtension(name).ToLowerInvariant() is ".yaml" or ".yml" or ".json";
            var subfolder = isManifest || isRecursive ? List(files, path) : null; // null unless it is a folder
            if (subfolder is null && isManifest)
                yield return path;
            if (subfolder is not null && isRecursive)
                foreach (var file in InFolder(files, path, subfolder, isRecursive, depth + 1))
                    yield return file;
        }
    }

    private static IReadOnlyList<string>? List(InputFiles files, string path) => FileErrors.OrThrow(
        () => files.Context.ListFolder(path), e => CliException.Usage($"folder {path} cannot be read: {e.Message}"));

    private static CliException NotRendered(string what, string folder, string command) => CliException.Usage(
        $"{folder} is {what}, which must be rendered first", null,
        $"Use a pipe: {command} | swarmnet stack deploy -c - STACK\nor: {command} | swarmnet apply -f -");

    /// <summary>Has only comments and document markers.</summary>
    private static bool IsBlank(byte[] content) => TextOf(content) is { } text
        && text.Split('\n').All(line => line.Split('#')[0].Trim() is "" or "---" or "...");

    /// <returns>null for an unknown encoding, which the reader reports</returns>
    private static string? TextOf(byte[] content)
    {
        try
        {
            return TextFile.Decode(content);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    [GeneratedRegex(@"^(services|include) *:", RegexOptions.Multiline)]
    private static partial Regex ComposeKey();
}
