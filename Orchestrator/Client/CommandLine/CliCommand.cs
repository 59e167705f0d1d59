using System.CommandLine;
using Orchestrator.Client.Commands;

namespace Orchestrator.Client.CommandLine;

internal sealed class CliCommand : Command
{
    public const string ArgumentsName = "ARGUMENTS";

    /// <param name="path">the whole command without the program's name: <c>service create</c></param>
    public CliCommand(string path, string summary, Func<Invocation, CancellationToken, Task<int>> run)
        : base(path[(path.LastIndexOf(' ') + 1)..], summary)
    {
        Path = path;
        Run = run;
        Add(new Argument<string[]>(ArgumentsName) { Arity = ArgumentArity.ZeroOrMore });
        if (NamespacedLists.Contains(path))
            Add(NamespacedLists.CreateFlag());
    }

    /// <summary>For a command that has no exit code of its own: it succeeds unless it throws.</summary>
    public CliCommand(string path, string summary, Func<Invocation, CancellationToken, Task> run)
        : this(path, summary, async (cli, ct) =>
        {
            await run(cli, ct);
            return ExitCode.Ok;
        })
    {
    }

    public string Path { get; }

    /// <summary>The command makes the selected host a member of a cluster, or ends its membership.</summary>
    public bool ChangesMembership => ShortPath is "init" or "join" or "leave" or "restore";

    public bool ActsOnOneHost => ChangesMembership || ShortPath is "log-level" or "rotate-key" or "unlock";

    /// <summary>The path without the group <c>swarm</c>, which only has aliases of top-level commands.</summary>
    private string ShortPath => Path.StartsWith("swarm ", StringComparison.Ordinal) ? Name : Path;

    public Func<Invocation, CancellationToken, Task<int>> Run { get; }

    /// <summary>Command lines that help shows first.</summary>
    public IReadOnlyList<string> Examples { get; init; } = [];

    public IEnumerable<Option> Flags
    {
        init
        {
            foreach (var option in value)
                Add(option);
        }
    }

    public ArgumentSyntax Usage { get; init; } = ArgumentSyntax.Exactly(0, "");

    /// <summary>Flags end at the first argument. The remaining words are another program's command line.</summary>
    public bool StopsAtFirstArgument { get; init; }

    /// <summary>With <see cref="StopsAtFirstArgument"/>: flags end at the second argument instead.</summary>
    public bool HasTargetBeforeCommand { get; init; }

    /// <summary>The command has <see cref="PlannedChange.Option"/>.</summary>
    public bool PlansFirstChange { get; init; }

    /// <summary>The command forwards signals, so Ctrl-C and SIGTERM do not cancel it.</summary>
    public bool ForwardsSignals { get; init; }

    /// <summary>The kind of object that the arguments name, for completion.</summary>
    public ArgumentKind? Completes { get; init; }

    /// <summary>The fixed values of the argument, for completion.</summary>
    public IReadOnlyList<string> Choices { get; init; } = [];

    /// <summary>Declares that the only argument is the name of this kind of object.</summary>
    public ArgumentKind NameArgument
    {
        init => (Completes, Usage) = (value, ArgumentSyntax.Exactly(1, value.Name.ToUpperInvariant()));
    }

    /// <summary>Declares that the arguments are one or more names of this kind of object.</summary>
    public ArgumentKind Names
    {
        init
        {
            var name = value.Name.ToUpperInvariant();
            (Completes, Usage) = (value, ArgumentSyntax.AtLeast(1, $"{name} [{name}...]"));
        }
    }
}
