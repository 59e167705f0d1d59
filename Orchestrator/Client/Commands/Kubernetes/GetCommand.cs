using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Kubernetes;

internal static class GetCommand
{
    private const string Selector = "--selector";
    private const string AllNamespaces = NamespacedLists.FlagName;
    private const string Output = "--output";
    private const string NoHeaders = "--no-headers";
    private const string All = "all";
    private const int MaxNotes = 10;

    public static CliCommand Build() => new(
        "get", "List workloads, pods and services with kubectl's columns. KIND is deployments, statefulsets, "
        + "daemonsets, jobs, cronjobs, pods, services, hpa or all.", RunAsync)
    {
        Examples =
        [
            "swarmnet get deployments", "swarmnet get pods -n shop -l app=web -o wide",
            "swarmnet get deployment/web -o json",
        ],
        Usage = ArgumentSyntax.AtLeast(1, "KIND[,KIND...] [NAME...] | KIND/NAME..."),
        Choices = [All, .. KubeKind.Listed.Select(kind => kind.Plural)],
        Flags =
        [
            Flag.Text(Selector, "Label selector, such as 'app=web,tier!=db' or 'env in (a,b)'", "selector", "-l"),
            NamespacedLists.CreateFlag(),
            Flag.Text(Output, "Output format: wide, name or json", "format", "-o"),
            Flag.Switch(NoHeaders, "Do not print the column headers"),
            Flag.Switch(KubectlFlags.IgnoreMissing, "Do not fail if a named object does not exist"),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var output = cli.Choice(Output, "wide", "name", "json");
        var matches = cli.Read(Selector, cli.Text(Selector) ?? "", SelectorSyntax.Parse);
        var (kinds, names) = ParseKindsAndNames(cli.Arguments);
        if (names.Count > 0 && (cli.Has(Selector) || cli.IsOn(AllNamespaces)))
            throw CliException.Usage($"names cannot be combined with {Selector} or {AllNamespaces}");
        var current = cli.IsOn(AllNamespaces) ? null : await TargetNamespaces.CurrentAsync(cli, ct);
        var rows = (await ReadRowsAsync(cli, current, kinds, ct))
            .FindAll(row => matches(row.Labels ?? ImmutableDictionary<string, string>.Empty));
        var found = names.Select(name => (Name: name, Row: KubeListing.Find(rows, name))).ToList();
        List<KubeRow> shown = names.Count > 0
            ? [.. found.Select(result => result.Row).OfType<KubeRow>()]
            : [.. kinds.SelectMany(kind => rows.Where(row => row.Name.Kind == kind))];
        Print(cli, shown, output, names.Count, withKinds: kinds.Count > 1);
        var isEmptyTable = shown.Count == 0 && output is not ("json" or "name");
        if (isEmptyTable && names.Count == 0 && !cli.IsOn(KubectlFlags.IgnoreMissing))
            cli.Error.WriteLine(current is null ? "No resources found" : $"No resources found in {current} namespace.");
        await cli.Out.FlushAsync(ct);
        var missing = cli.IsOn(KubectlFlags.IgnoreMissing) ? [] : found.FindAll(result => result.Row is null);
        missing.ForEach(result => result.Name.NotFound().WriteTo(cli.Error));
        return missing.Count > 0 ? ExitCode.NotFound : ExitCode.Ok;
    }

    /// <summary>As in kubectl, the JSON for a single name is that object, and otherwise a list.</summary>
    private static void Print(Invocation cli, List<KubeRow> rows, string? output, int nameCount, bool withKinds)
    {
        if (output == "json" && (nameCount != 1 || rows.Count > 0))
            cli.Out.WriteLine(JsonText.Indented(nameCount == 1 ? rows[0].ToJson() : ToJson(rows)));
        else if (output == "name")
            rows.ForEach(row => cli.Out.WriteLine(row.Name));
        else if (rows.Count > 0)
            WriteTables(cli, rows, withKinds, isWide: output == "wide");
    }

    /// <param name="current">the namespace; null for all</param>
    private static async Task<List<KubeRow>> ReadRowsAsync(
        Invocation cli, string? current, IReadOnlyList<KubeKind> kinds, CancellationToken ct)
    {
        var rows = new List<KubeRow>();
        foreach (var ns in current is not null ? [current] : await NamespacesAsync(cli, ct))
            rows.AddRange((await KubeListing.ReadAsync(current is null ? cli.In(ns) : cli, kinds, ct))
                .Select(row => row with { Namespace = ns }));
        return rows;
    }

    private static async Task<string[]> NamespacesAsync(Invocation cli, CancellationToken ct) =>
        [.. (await cli.Api.ListNamespacesAsync(ct)).Select(ns => ns.Name).Order(StringComparer.Ordinal)];

    private static (IReadOnlyList<KubeKind> Kinds, IReadOnlyList<KubeName> Names) ParseKindsAndNames(
        IReadOnlyList<string> arguments)
    {
        var hasOnlyKinds = arguments is [var only] && !only.Contains('/', StringComparison.Ordinal);
        var names = hasOnlyKinds ? [] : KubeName.Parse(arguments);
        var requested = names.Count > 0
            ? names.Select(name => name.Kind)
            : arguments[0].Split(',').SelectMany(word => word == All ? KubeKind.Listed : [KubeKind.Parse(word)]);
        var kinds = requested.Distinct().ToList();
        if (kinds.Find(kind => !KubeKind.Listed.Contains(kind)) is not { } unsupported)
            return (kinds, names);
        var command = unsupported.Name switch
        {
            "Secret" => "secret ls",
            "ConfigMap" => "config ls",
            "Ingress" or "HTTPRoute" => "route ls",
            "PersistentVolumeClaim" or "PersistentVolume" => "volume ls",
            "Namespace" or "ResourceQuota" => "namespace ls",
            _ => "get --help",
        };
        throw CliException.Usage(
            $"\"swarmnet get\" does not list {unsupported.Plural}", null, $"See: swarmnet {command}");
    }

    private static JsonObject ToJson(IEnumerable<KubeRow> rows) => new()
    {
        ["apiVersion"] = "v1", ["kind"] = "List", ["items"] = new JsonArray([.. rows.Select(row => row.ToJson())]),
    };

    private static void WriteTables(Invocation cli, List<KubeRow> rows, bool withKinds, bool isWide)
    {
        foreach (var (index, kind) in rows.GroupBy(row => row.Name.Kind).Index())
        {
            var table = new TextTable();
            if (!cli.IsOn(NoHeaders))
            {
                if (index > 0)
                    cli.Out.WriteLine();
                table.Add([.. CellsOf(kind.First()).Select(cell => cell.Header)]);
            }
            foreach (var row in kind)
                table.Add([.. CellsOf(row).Select(cell => cell.Text)]);
            table.WriteTo(cli.Out);
        }
        cli.Out.Flush();
        foreach (var same in rows.Where(row => row.Problem is [_, ..]).GroupBy(row => row.Problem).Take(MaxNotes))
            cli.Error.WriteLine($"Note: {same.First().Name.Name}"
                + $"{(same.Count() > 1 ? $" and {same.Count() - 1} more" : "")}: {same.Key}");

        IEnumerable<(string Header, string Text)> CellsOf(KubeRow row)
        {
            if (cli.IsOn(AllNamespaces))
                yield return ("NAMESPACE", row.Namespace);
            yield return ("NAME", withKinds ? row.Name.ToString() : row.Name.Name);
            foreach (var cell in row.Cells.Append(("AGE", KubeRow.Age(cli.Now - row.CreatedAt)))
                .Concat(isWide ? row.WideCells : []))
                yield return cell;
        }
    }
}
