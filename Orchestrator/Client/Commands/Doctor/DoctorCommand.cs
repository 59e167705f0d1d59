using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Doctor;

internal static class DoctorCommand
{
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
        var findings = await ListOutput.TableOrJsonAsync(cli, () => ReadAsync(cli, ct), JsonText.NodeOf, Write);
        return findings.Any(finding => finding.Severity == "error") ? ExitCode.Failed : ExitCode.Ok;
    }

    private static async Task<IReadOnlyList<FindingDto>> ReadAsync(Invocation cli, CancellationToken ct)
    {
        // Suggested commands omit the default namespace. Add it if a flag or a remote credential may select another.
        var selectsOther = cli.Address is { Namespace: not null } or { Target: not null };
        var hints = cli.Hints with { Namespace = selectsOther ? TargetNamespaces.Default : null };
        return [.. (await DiagnoseAsync(cli, ct)).Select(finding => finding with
        {
            What = hints.Apply(finding.What),
            Why = finding.Why is null ? null : hints.Apply(finding.Why),
            Fix = finding.Fix is null ? null : hints.Apply(finding.Fix),
        })];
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
                    Severity = "error", Check = "daemon", What = $"{e.Message} ({e.Where})",
                    Why = "this host cannot participate in a cluster without its daemon; running tasks continue",
                    Fix = e.Fix,
                },
                .. cli.Address.SocketPath is not null ? await cli.Context.CheckHost() : [],
            ];
        }
    }

    private static void Write(Invocation cli, IReadOnlyList<FindingDto> findings)
    {
        foreach (var finding in findings)
        {
            cli.Out.WriteLine($"{finding.Severity.ToUpperInvariant(),-6} {finding.Check,-12} {finding.What}");
            WriteDetail(cli.Out, "why", finding.Why);
            WriteDetail(cli.Out, "fix", finding.Fix);
        }
    }

    private static void WriteDetail(TextWriter output, string name, string? text)
    {
        if (!string.IsNullOrEmpty(text))
            output.WriteLine($"{"",-20}{name}: {text.Replace("\n", $"\n{"",-25}", StringComparison.Ordinal)}");
    }
}
