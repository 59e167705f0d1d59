using System.Collections.Concurrent;
using System.Text;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks.Builds;

/// <summary>Runs builds concurrently in the local Docker engine.</summary>
/// <remarks>Each image also gets a temporary tag, because its name in the Compose file may refer to an earlier or a
/// concurrent build.</remarks>
internal sealed class LocalBuilds(Invocation cli, bool isDryRun) : IAsyncDisposable
{
    /// <summary>Docker Compose reads it too.</summary>
    private const string LimitVariable = "COMPOSE_PARALLEL_LIMIT";

    /// <summary>With the value <c>plain</c>, Docker's builder prints its whole output, and so does a deployment.
    /// </summary>
    private const string ProgressVariable = "BUILDKIT_PROGRESS";

    private const int DefaultLimit = 4;

    /// <summary>A build that takes longer shows its output while it runs.</summary>
    private static readonly TimeSpan SilentTime = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<string> _temporaryTags = new();
    private readonly List<Task> _cleanups = [];

    private bool IsQuiet => !isDryRun && cli.IsOn("--quiet"); // stack diff has no such flag

    /// <summary>Receives a build and its temporary tag.</summary>
    /// <param name="image">null if only an export can describe it</param>
    public delegate Task Collector(BuildGroup group, string tag, BuiltImage? image, CancellationToken ct);

    /// <summary>The first failure cancels the other builds.</summary>
    public async Task RunAsync(
        IEnumerable<(string Service, PlannedBuild Build)> services, Collector collect,
        CancellationToken ct)
    {
        var groups = BuildGroup.Of(services, ReadText);
        using var slots = new SemaphoreSlim(Limit());
        using var exports = new SemaphoreSlim(slots.CurrentCount);
        using var failure = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var console = new BuildConsole(cli.Context, IsQuiet);
        List<(BuildGroup Group, Task Run)> runs = [];
        foreach (var group in groups)
        {
            var earlier = runs.Where(run => group.ConflictsWith(run.Group)).Select(run => run.Run).ToList();
            runs.Add((group, RunAfterAsync(group, Task.WhenAll(earlier))));
        }
        try
        {
            await Task.WhenAll(runs.Select(run => run.Run));
        }
        finally
        {
            console.EraseStatus();
        }

        async Task RunAfterAsync(BuildGroup group, Task earlier)
        {
            await earlier;
            try
            {
                var prefix = groups.Count > 1 ? $"{group.Title} | " : "";
                await BuildAsync(group, console, prefix, slots, CollectAsync, failure.Token);
            }
            catch
            {
                await failure.CancelAsync();
                throw;
            }
        }

        async Task CollectAsync(BuildGroup group, string tag, BuiltImage? image, CancellationToken token)
        {
            await exports.WaitAsync(token);
            await collect(group, tag, image, token);
            exports.Release(); // a failure cancels the others
        }
    }

    /// <summary>Only the disposal waits for the removal.</summary>
    public void RemoveTemporaryTags()
    {
        if (!_temporaryTags.IsEmpty)
            _cleanups.Add(RunDockerAsync(new(["rmi", "--no-prune", .. _temporaryTags]), _ => { }, default));
        _temporaryTags.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        RemoveTemporaryTags();
        await Task.WhenAll(_cleanups);
    }

    /// <param name="slots">limits only the builders, so that the next one starts while an image is collected</param>
    private async Task BuildAsync(
        BuildGroup group, BuildConsole console, string prefix, SemaphoreSlim slots, Collector collect,
        CancellationToken ct)
    {
        var tag = $"swarmnet-build:{IdSource.Secure.Next()}";
        var log = new BuildLog(console, prefix);
        if (cli.Context.Variable(ProgressVariable) == "plain" && !IsQuiet)
            log.Show();
        await RunAsync(loads: false);
        // A builder outside the engine needs --load. It is not the default because the classic builder rejects it.
        var inspection = await InspectAsync(tag, ct);
        if (inspection is null)
        {
            if (group.HasBases)
                throw new CliException(
                    ExitCode.Failed, $"service {group.Title} has a service: context, which this builder cannot read",
                    null, "Use the engine's own builder: BUILDX_BUILDER=default");
            await RunAsync(loads: true);
            inspection = await InspectAsync(tag, ct);
        }
        var image = inspection is null ? null : BuiltImage.Parse(inspection, log.ConfigDigest);
        await collect(group, tag, image, ct);

        async Task RunAsync(bool loads)
        {
            await slots.WaitAsync(ct);
            ct.ThrowIfCancellationRequested();
            if (!loads)
            {
                _temporaryTags.Enqueue(tag);
                if (!IsQuiet)
                    console.WriteLine($"Building {group.Title}");
            }
            string[] flags = loads ? ["--load"] : [];
            await using var timer = cli.Context.Clock.CreateTimer(
                _ => log.Show(), null, IsQuiet ? Timeout.InfiniteTimeSpan : SilentTime, Timeout.InfiniteTimeSpan);
            var call = new DockerCall(["build", .. flags, $"--tag={tag}", .. group.Arguments], group.Variables);
            if (await RunDockerAsync(call with { Input = group.InlineDockerfile }, log.Add, ct) == 0)
            {
                slots.Release(); // only after a success, because no build may start after a failure
                return;
            }
            log.Show();
            throw new CliException(ExitCode.Failed, $"building service {group.Title} failed, so nothing was deployed");
        }
    }

    /// <returns>null if the engine lacks the image</returns>
    private async Task<string?> InspectAsync(string tag, CancellationToken ct)
    {
        var lines = new ConcurrentQueue<string>();
        var exitCode = await RunDockerAsync(new(["image", "inspect", "--format={{json .}}", tag]), lines.Enqueue, ct);
        return exitCode == 0 ? lines.FirstOrDefault(line => line.StartsWith('{')) ?? "" : null;
    }

    private Task<int> RunDockerAsync(DockerCall call, Action<string> onLine, CancellationToken ct) =>
        cli.Context.RunDocker(call with { OnLine = onLine }, Stream.Null, ct);

    private int Limit()
    {
        var text = cli.Context.Variable(LimitVariable);
        if (int.TryParse(text, out var limit))
            return limit > 0 ? limit : int.MaxValue;
        if (!string.IsNullOrEmpty(text))
            cli.WarnOnce($"{LimitVariable} is not a number, so {DefaultLimit} builds run at once");
        return DefaultLimit;
    }

    /// <summary>The builder reports an unreadable file.</summary>
    private string? ReadText(string path) =>
        FileErrors.OrElse<string?>(() => Encoding.UTF8.GetString(cli.Context.ReadFile(path)), fallback: null);
}
