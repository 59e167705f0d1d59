using Orchestrator.Client.Transport;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Gateway;

internal static class GatewayCommands
{
    private const string Trusted = "--trusted-proxy";
    private const string ProxyProtocol = "--proxy-protocol";

    /// <summary>The time for nodes to bind the ports, and to report those that another program uses.</summary>
    private static readonly TimeSpan ReportTime = TimeSpan.FromSeconds(3);

    public static CliCommand BuildInspect() => new(
        "gateway inspect", "Show the gateway's settings.",
        async (cli, ct) => InspectRun.Write(cli, await cli.Api.InspectGatewayAsync(ct)))
    {
        Examples = ["swarmnet gateway inspect"],
        Flags = [Flag.Format("json, or a template like '{{.TrustedProxies}}'", "-f")],
    };

    public static CliCommand BuildUpdate() => new(
        "gateway update", "Set the gateway's nodes and ports, and the proxies that may report a client's address.",
        UpdateAsync)
    {
        Examples =
        [
            "swarmnet gateway update --constraint-add node.labels.edge==true",
            "swarmnet gateway update --http-port 8080 --https-port 8443",
            "swarmnet gateway update --trusted-proxy-add 198.51.100.0/24",
            "swarmnet gateway update --proxy-protocol-add 10.0.0.5 --proxy-protocol-rm 10.0.0.4",
        ],
        Flags =
        [
            .. PlacementEdit.Flags(),
            Flag.List($"{Trusted}-add", "Address or CIDR range whose X-Forwarded-* headers are trusted", "cidr"),
            Flag.List($"{Trusted}-rm", "Remove a trusted address or CIDR range", "cidr"),
            Flag.List($"{ProxyProtocol}-add", "Address or CIDR range that may send a PROXY protocol header", "cidr"),
            Flag.List($"{ProxyProtocol}-rm", "Remove an address or CIDR range from the PROXY protocol peers", "cidr"),
        ],
    };

    private static async Task UpdateAsync(Invocation cli, CancellationToken ct)
    {
        var (trusted, peers) = (RangeEdit.Of(cli, Trusted), RangeEdit.Of(cli, ProxyProtocol));
        var placement = PlacementEdit.Of(cli);
        if (trusted.IsEmpty && peers.IsEmpty && placement.IsEmpty)
            throw CliException.Usage("nothing to change: see swarmnet gateway update --help");
        var settings = (await cli.Api.InspectGatewayAsync(ct)).Read();
        await cli.Api.UpdateGatewayAsync(placement.Apply(settings) with
        {
            TrustedProxies = trusted.Apply(settings.TrustedProxies ?? []),
            ProxyProtocolPeers = peers.Apply(settings.ProxyProtocolPeers ?? []),
        }, ct);
        if (trusted.Added.Concat(peers.Added).Any(range => range.EndsWith("/0", StringComparison.Ordinal)))
            cli.Error.WriteLine("Warning: any client can now forge the address that allow-lists and rate limits see");
        if (trusted.Removed.Length + peers.Removed.Length > 0) // these can no longer state an allowed address
            await AccessRuleWait.ForGatewayAsync(cli, ct);
        if (!placement.IsEmpty)
            await WarnAsync(cli, ct);
    }

    private static async Task WarnAsync(Invocation cli, CancellationToken ct)
    {
        // Only the last poll counts: earlier ones may show the reports of the former placement.
        IReadOnlyList<string> warnings = [];
        await new Poller(cli.Context.Clock, ReportTime / 3, cli.Error.WriteLine) { Limit = ReportTime }.UntilAsync(
            async () =>
            {
                warnings = (await cli.Api.InspectGatewayAsync(ct)).Read().Warnings ?? [];
                return false;
            }, ct);
        cli.Warn(warnings);
    }

    private sealed record RangeEdit(string FlagName, string[] Added, string[] Removed)
    {
        public bool IsEmpty => Added.Length + Removed.Length == 0;

        public static RangeEdit Of(Invocation cli, string flag) =>
            new(flag, Read(cli, $"{flag}-add"), Read(cli, $"{flag}-rm"));

        /// <summary>A mistyped removal is an error, because the range that was meant would stay trusted.</summary>
        public string[] Apply(IReadOnlyList<string> ranges) => Removed.Except(ranges).FirstOrDefault() is { } unknown
            ? throw new CliException(
                ExitCode.NotFound, $"{FlagName}-rm: {unknown} is not in the list", null,
                "See: swarmnet gateway inspect")
            : [.. ranges.Except(Removed).Union(Added)];

        private static string[] Read(Invocation cli, string flag) =>
            [.. cli.ParseEach(flag, text => text.Split(',').Select(ParseRange).ToArray()).SelectMany(ranges => ranges)];

        private static string ParseRange(string text) => GatewayOptions.ParseCidr(text.Trim())
            ?? throw new FormatException("expected an IP address or a CIDR range such as 10.0.0.0/8");
    }
}
