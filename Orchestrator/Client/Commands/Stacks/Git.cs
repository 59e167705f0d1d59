using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Reads a Git repository with the user's <c>git</c>. Commands call <see cref="CliContext.RunGit"/>.</summary>
/// <remarks>A project may come from a stranger, so its repository's configuration must start no program. For a command
/// that prints differences, also pass <c>--no-ext-diff</c> and <c>--no-textconv</c>.</remarks>
internal static class Git
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private static readonly string[] SafeOptions =
    [
        "--no-optional-locks", "--no-pager", "-c", "core.fsmonitor=", "-c", "core.hooksPath=/dev/null",
        "-c", "log.showSignature=false",
    ];

    /// <returns>the standard output; null if git is missing, fails or exceeds its time limit</returns>
    public static async Task<string?> RunAsync(string folder, IEnumerable<string> arguments, CancellationToken ct)
    {
        if (await OutputAsync(folder, ["config", "--list", "--show-scope", "--name-only"], ct) is not { } settings)
            return null;
        // Git passes a file through its filter before comparing it. The user's own filters, such as Git LFS, stay.
        var filters = settings.Split('\n').Select(line => line.Split('\t', 2))
            .Where(pair => pair is [not ("system" or "global"), _]).Select(pair => pair[1])
            .Where(key => key.StartsWith("filter.", StringComparison.Ordinal)).ToList();
        // The option -c cannot override a key with an equals sign, or one that is not UTF-8.
        return filters.Exists(key => key.AsSpan().ContainsAny('=', '\uFFFD'))
            ? null
            : await OutputAsync(folder, [.. filters.SelectMany(key => new[] { "-c", $"{key}=" }), .. arguments], ct);
    }

    private static async Task<string?> OutputAsync(string folder, string[] arguments, CancellationToken ct)
    {
        var start = ChildProcess.Piped("git", ["-C", folder, .. SafeOptions, .. arguments]);
        start.Environment["GIT_ALLOW_PROTOCOL"] = ""; // a partial clone would fetch missing objects
        // A Git hook inherits these variables, which describe the hook's repository instead of the folder's.
        foreach (var name in (string[])["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_CONFIG"])
            start.Environment.Remove(name);
        try
        {
            using var git = ChildProcess.Start(start);
            return await git.CaptureAsync("", Timeout, TimeProvider.System, ct) is (0, var output, _) ? output : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
