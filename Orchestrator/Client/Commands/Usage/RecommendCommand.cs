using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Specs;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Usage;

internal static class RecommendCommand
{
    private static readonly string[] ApplyFlags = ["--force", "--detach", "--quiet", "--timeout"];

    public static CliCommand Build() => new(
        "service recommend", "Propose reservations and limits for services from their usage history.", RunAsync)
    {
        Examples =
        [
            "swarmnet service recommend", "swarmnet service recommend --period 7d web",
            "swarmnet service recommend --apply web",
        ],
        Usage = ArgumentSyntax.AtLeast(0, "[SERVICE...]"),
        Completes = ServiceClient.Kind,
        Flags =
        [
            PeriodFlag.Of("14d"), Flag.Format("table or json"),
            Flag.Switch("--apply", "Update the named services with the proposed values, which replaces their tasks"),
            Flag.Switch("--force", "Apply proposals that are based on less than a day of data"),
            .. ConvergenceOptions.Flags(),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var isJson = cli.Choice("--format", "table", "json") == "json";
        var period = PeriodFlag.Read(cli);
        CheckFlags(cli, isJson);
        // Read before the proposals, so that the update's version check covers them.
        var services = new List<ServiceDto>();
        foreach (var name in cli.Arguments)
            services.Add(await NameSearch.ServiceAsync(cli, name, ct));
        if (cli.Arguments.Count == 0)
            services.AddRange((await cli.Api.ListServicesAsync(null, withStatus: false, ct))
                .OrderBy(service => service.Spec.Name ?? "", NaturalOrder.Instance));
        var proposals = new List<RecommendationDto>();
        foreach (var service in services.DistinctBy(service => service.Id))
            if (await OptionalCall.TryAsync(
                () => cli.Api.GetRecommendationAsync(service.Id, period, ct), WasRemovedAfterListing) is { } proposal)
                proposals.Add(proposal);
        if (isJson)
            cli.Out.WriteLine(JsonText.Indented(UsageHistoryClient.ToJson(proposals)));
        else
            Write(cli.Out, proposals);
        return cli.IsOn("--apply") ? await ApplyAsync(cli, services, proposals, ct) : ExitCode.Ok;

        bool WasRemovedAfterListing(CliException e) => cli.Arguments.Count == 0 && e.ExitCode == ExitCode.NotFound;
    }

    private static void CheckFlags(Invocation cli, bool isJson)
    {
        ConvergenceOptions.Timeout(cli);
        if (!cli.IsOn("--apply") && ApplyFlags.FirstOrDefault(cli.IsGiven) is { } flag)
            throw CliException.Usage($"{flag} has no effect without --apply");
        if (cli.IsOn("--apply") && cli.Arguments.Count == 0)
            throw CliException.Usage(
                "--apply needs the names of the services", null,
                "Write it like: swarmnet service recommend --apply web");
        if (cli.IsOn("--apply") && isJson)
            throw CliException.Usage("--apply and --format json are mutually exclusive");
    }

    private static void Write(TextWriter output, List<RecommendationDto> proposals)
    {
        var table = new TextTable("SERVICE", "DATA", "RESOURCE", "P90", "PEAK", "RESERVATION", "LIMIT");
        foreach (var rec in proposals)
        {
            Add("cpu", amounts => amounts.NanoCpus, Amounts.OfCpus);
            Add("memory", amounts => amounts.MemoryBytes, Amounts.OfBytes);

            void Add(string resource, Func<AmountsDto, long> read, Func<long, string> text)
            {
                var (now, next, hasData) = (rec.Current, rec.Proposed ?? rec.Current, rec.ObservedSeconds > 0);
                table.Add(
                    rec.Name, DurationOf(rec.ObservedSeconds), resource,
                    hasData ? text(read(rec.Typical)) : "--", hasData ? text(read(rec.Peak)) : "--",
                    Change(read(now.Reservations), read(next.Reservations), text),
                    Change(read(now.Limits), read(next.Limits), text));
            }
        }
        table.WriteTo(output);
        string[] notes = [.. proposals.SelectMany(rec => NotesOf(rec).Select(note => $"{rec.Name}: {note}"))];
        if (notes.Length > 0)
            output.WriteLine();
        foreach (var note in notes)
            output.WriteLine(note);
    }

    private static IEnumerable<string> NotesOf(RecommendationDto rec) =>
        rec is { Proposed: not null, Obstacle: { } reason }
            ? rec.Notes.Append($"Cannot be applied: {reason}.")
            : rec.Notes;

    private static string DurationOf(long seconds) => seconds switch
    {
        < 2 * 3600 => $"{seconds / 60}m",
        < 48 * 3600 => $"{seconds / 3600}h",
        _ => $"{seconds / (24 * 3600)}d",
    };

    private static string Change(long now, long next, Func<long, string> text) =>
        (now == 0 ? "none" : text(now)) + (next == now ? "" : $" -> {text(next)}");

    /// <summary>One service at a time, so that a failed update stops the others.</summary>
    private static async Task<int> ApplyAsync(
        Invocation cli, List<ServiceDto> services, List<RecommendationDto> proposals, CancellationToken ct)
    {
        await cli.Out.FlushAsync(ct);
        foreach (var rec in proposals.Where(rec => rec.Proposed != rec.Current))
            if (rec.Obstacle is { } reason)
                throw new CliException(ExitCode.Failed, $"no service was updated: for {rec.Name}, {reason}");
            else if (rec.Provisional && !cli.IsOn("--force"))
                throw new CliException(
                    ExitCode.Failed, $"no service was updated: {rec.Name} has less than a day of data", null,
                    "Wait for more data, or add --force.");
        cli.Out.WriteLine();
        foreach (var rec in proposals)
        {
            if (rec.Proposed == rec.Current)
            {
                cli.Out.WriteLine($"{rec.Name} is unchanged");
                continue;
            }
            var service = services.First(service => service.Id == rec.ServiceId);
            Set(service.Spec, rec.Proposed!);
            await ServiceUpdateCalls.UpdateAsync(cli, service, rollback: false, auth: null, ct);
            cli.Out.WriteLine($"{rec.Name} updated");
            if (service.Spec.Labels is { } labels
                && (labels.ContainsKey(StackLabels.Namespace) || labels.ContainsKey(AppliedLabels.Origin)))
                cli.Error.WriteLine(
                    $"Warning: copy the values into the file that defines {rec.Name}, or its next deploy resets them");
            var exitCode = await ConvergenceOptions.WatchAsync(cli, service.Id, isRollback: false, ct);
            if (exitCode != ExitCode.Ok)
                return exitCode;
        }
        return ExitCode.Ok;
    }

    private static void Set(ServiceSpecDto spec, TaskSizingDto sizing)
    {
        var (reservations, limits) = (spec.Reservations(), spec.Limits());
        reservations.NanoCpus = sizing.Reservations.NanoCpus;
        reservations.MemoryBytes = sizing.Reservations.MemoryBytes;
        limits.NanoCpus = sizing.Limits.NanoCpus;
        limits.MemoryBytes = sizing.Limits.MemoryBytes;
    }
}
