using System.Text;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>A folder with a Compose file, in which command lines are run.</summary>
internal sealed class StackFolder(string address, string compose)
{
    private const string Path = "/home/ann/shop";

    public StackFolder(FakeDaemon daemon, string compose)
        : this(daemon.Address, compose)
    {
    }

    public Dictionary<string, string> Files { get; } = new() { ["compose.yaml"] = compose };

    public string Input { get; init; } = "";

    /// <param name="line">what follows <c>swarmnet stack</c></param>
    public Task<CliOutcome> RunAsync(string line, CancellationToken ct = default) => RunAsync(line, null, ct);

    public Task<CliOutcome> RunAsync(string line, TimeProvider? clock, CancellationToken ct) => CliRun.RunAsync(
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
