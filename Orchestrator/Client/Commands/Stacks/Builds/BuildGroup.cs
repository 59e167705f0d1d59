using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Planning;

namespace Orchestrator.Client.Commands.Stacks.Builds;

/// <summary>Builds that differ only in their tags, and therefore take one run of <c>docker build</c>. Pure.</summary>
internal sealed partial class BuildGroup
{
    private const string TagFlag = "--tag=";
    private const string FileFlag = "--file=";

    private readonly PlannedBuild _first;
    private readonly List<PlannedBuild> _builds = [];
    private readonly List<string> _services = [];

    /// <summary>The text that can name other images. Null if it is unknown, or contains variables.</summary>
    private readonly string? _references;

    private BuildGroup(PlannedBuild first, Func<string, string?> readFile) =>
        (_first, _references) = (first, ReferencesOf(first, readFile));

    public string Title => string.Join(", ", _services.Distinct());

    /// <summary>The names in the Compose file.</summary>
    public IEnumerable<string> Images => _builds.Select(build => build.Image).Distinct();

    public string[] Arguments => [.. TagFlags, .. OptionsOf(_first)];

    public IReadOnlyDictionary<string, string> Variables => _first.Variables;

    public string? InlineDockerfile => _first.InlineDockerfile;

    public bool HasBases => !_first.Bases.IsEmpty;

    private IEnumerable<string> TagFlags => _builds.SelectMany(build => build.Arguments.Where(IsTag)).Distinct();

    /// <param name="readFile">returns null if the file cannot be read</param>
    /// <returns>in the order of the services, with each base before its users</returns>
    public static List<BuildGroup> Of(
        IEnumerable<(string Service, PlannedBuild Build)> services, Func<string, string?> readFile)
    {
        List<BuildGroup> groups = [];
        Dictionary<string, BuildGroup> byImage = new(StringComparer.Ordinal);
        foreach (var (service, build) in services)
            Add(build)._services.Add(service);
        foreach (var group in groups.Where(group => group._services.Count == 0)) // of a service that is not deployed
            group._services.Add(group._first.Image);
        return groups;

        BuildGroup Add(PlannedBuild build)
        {
            if (byImage.TryGetValue(build.Image, out var known))
                return known;
            foreach (var other in build.Bases)
                Add(other);
            var group = groups.FindLast(group => AreSame(group._first, build));
            // Sharing a build moves it ahead of the groups in between.
            if (group is null || groups.Skip(groups.IndexOf(group) + 1).Any(group.MayRead))
                groups.Add(group = new(build, readFile));
            group._builds.Add(build);
            return byImage[build.Image] = group;
        }
    }

    /// <summary>False only if neither build can read the other's image, so that their order does not matter.</summary>
    public bool ConflictsWith(BuildGroup other) => MayRead(other) || other.MayRead(this);

    private bool MayRead(BuildGroup other) => _references is null
        || other.TagFlags.Select(flag => flag[TagFlag.Length..].Split('/')[^1].Split(':')[0])
            .Any(name => _references.Contains(name, StringComparison.Ordinal));

    private static bool IsTag(string argument) => argument.StartsWith(TagFlag, StringComparison.Ordinal);

    private static IEnumerable<string> OptionsOf(PlannedBuild build) => build.Arguments.Where(text => !IsTag(text));

    private static bool AreSame(PlannedBuild first, PlannedBuild other) =>
        OptionsOf(first).SequenceEqual(OptionsOf(other)) && first.Variables.ToHashSet().SetEquals(other.Variables)
        && first.InlineDockerfile == other.InlineDockerfile;

    private static string? ReferencesOf(PlannedBuild build, Func<string, string?> readFile)
    {
        var context = build.Arguments[^1];
        var file = build.Arguments.FirstOrDefault(text => text.StartsWith(FileFlag, StringComparison.Ordinal));
        var dockerfile = build.InlineDockerfile;
        if (dockerfile is null && !ServiceBuild.IsRemote(context))
            dockerfile = readFile(file?[FileFlag.Length..] ?? Path.Combine(context, "Dockerfile"));
        if (dockerfile is null)
            return null;
        var references = string.Join('\n', Reference().Matches(Continuation().Replace(dockerfile, ""))
            .Select(match => match.Groups["image"].Value)
            .Concat(build.Arguments.Where(text => text.Contains("=docker-image://", StringComparison.Ordinal))));
        return references.Contains('$', StringComparison.Ordinal) ? null : references;
    }

    [GeneratedRegex(@"[\\`][ \t]*\r?\n(\s*#.*\n|\s*\n)*")]
    private static partial Regex Continuation();

    /// <summary>A base image, the source of a copy or a mount, or the frontend.</summary>
    [GeneratedRegex(
        @"(^\W*FROM\s+(--\S+\s+)*|\bfrom=|^\W*syntax\s*=\s*)(?<image>\S+)",
        RegexOptions.IgnoreCase | RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex Reference();
}
