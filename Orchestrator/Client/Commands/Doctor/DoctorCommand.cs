using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Doctor;

internal static class DoctorCommand
{
    private const string Error = "error";

    /// <summary>The checks query other managers and a possibly slow disk, each with its own timeout.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(1);

    public static CliCommand Build() => new(
        "doctor", "Diagnose problems with this host and its cluster membership.", RunAsync)
    {
        Examples = ["swarmnet doctor", "swarmnet doctor --format json"],
        Flags = [Flag.Format("table or json", "-f")],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var isJson = cli.Choice("--format", "table", "json") == "json";
        // Suggested commands omit the default namespace. Add it if a flag or a remote credential may select another.
        var selectsOther = cli.Address is { Namespace: not null } or { Target: not null };
        var hints = cli.Hints with { Namespace = selectsOther ? TargetNamespaces.Default : null };
        var findings = (await DiagnoseAsync(cli, ct)).Select(finding => finding with
        {
            What = hints.Apply(finding.What),
            Why = finding.Why is null ? null : hints.Apply(finding.Why),
            Fix = finding.Fix is null ? null : hints.Apply(finding.Fix),
        }).ToList();
        if (isJson)
            cli.Out.WriteLine(JsonText.Indented(DoctorClient.ToJson(findings)));
        else
            Write(cli.Out, findings);
        return findings.Any(finding => finding.Severity == Error) ? ExitCode.Failed : ExitCode.Ok;
    }

    private static async Task<IReadOnlyList<FindingDto>> DiagnoseAsync(Invocation cli, CancellationToken ct)
    {
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = RequestTimeout };
        try
        {
            return await api.ListFindingsAsync(ct);
        }
        catch (CliException e) when (e.ExitCode is ExitCode.Unreachable or ExitCode.NotConverged)
        {
            return
            [
                new FindingDto
                {
                    Severity = Error, Check = "daemon", What = $"{e.Message} ({e.Where})",
                    Why = "this host cannot participate in a cluster without its daemon; running tasks continue",
                    Fix = e.Fix,
                },
                .. cli.Address.SocketPath is not null ? await cli.Context.CheckHost() : [],
            ];
        }
    }

    private static void Write(TextWriter output, IReadOnlyList<FindingDto> findings)
    {
        foreach (var finding in findings)
        {
            output.WriteLine($"{finding.Severity.ToUpperInvariant(),-6} {finding.Check,-12} {finding.What}");
            WriteDetail(output, "why", finding.Why);
            WriteDetail(output, "fix", finding.Fix);
        }
    }

    private static void WriteDetail(TextWriter output, string name, string? text)
    {
        if (!string.IsNullOrEmpty(text))
            output.WriteLine($"{"",-20}{name}: {text.Replace("\n", $"\n{"",-25}", StringComparison.Ordinal)}");
    }
}
