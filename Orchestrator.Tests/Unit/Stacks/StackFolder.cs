using System.Text;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>A folder with a Compose file, in which command lines are run.</summary>
internal sealed class StackFolder(string address, string compose)
{
    private const string Path = "/home/ann/shop";

    private const string SizeWarning = "Warning: the changes exceed 0 MiB, so services are validated one by one, "
        + "and a refusal may leave a partial deployment.\n";

    /// <summary>A scripted daemon cannot validate a batch, so every deployment counts as too large for one.</summary>
    public StackFolder(FakeDaemon daemon, string compose)
        : this(daemon.Address, compose) => IsTooLarge = true;

    public Dictionary<string, string> Files { get; } = new() { ["compose.yaml"] = compose };

    public string Input { get; init; } = "";

    private bool IsTooLarge { get; }

    /// <param name="line">what follows <c>swarmnet stack</c></param>
    public Task<CliOutcome> RunAsync(string line, CancellationToken ct = default) => RunAsync(line, null, ct);

    /// <returns>the outcome, without the warning that is expected of a deployment that is too large</returns>
    public async Task<CliOutcome> RunAsync(string line, TimeProvider? clock, CancellationToken ct)
    {
        var outcome = await RunCommandAsync(line, clock, ct);
        return outcome with { Error = outcome.Error.Replace(SizeWarning, "", StringComparison.Ordinal) };
    }

    private Task<CliOutcome> RunCommandAsync(string line, TimeProvider? clock, CancellationToken ct) => CliRun.RunAsync(
        context => context with
        {
            Clock = clock ?? context.Clock,
            Folder = Path,
            Variable = name => name == "HOME" ? "/home/ann" : null,
            ReadFile = path => Files.TryGetValue(System.IO.Path.GetRelativePath(Path, path), out var text)
                ? Encoding.UTF8.GetBytes(text) : throw new FileNotFoundException(path),
            OpenInput = () => new MemoryStream(Encoding.UTF8.GetBytes(Input)),
        },
        ["-H", address, "stack", .. line.Split(' ')], [], ct);
}
