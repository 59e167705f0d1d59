namespace Orchestrator.Tests.Integration.Differential;

/// <summary>A Compose file of one line, which random edits change. Its database has a volume on the manager.</summary>
internal sealed class StackFile(Random random)
{
    private readonly SortedDictionary<string, StackService> _services = new(StringComparer.Ordinal)
    {
        ["db"] = new StackService(),
        ["web"] = new StackService { Replicas = 2 },
    };

    public void Edit(int version)
    {
        var name = random.Next(2) == 0 ? "db" : "web";
        var service = _services.GetValueOrDefault(name, new StackService());
        if (_services.Count > 1 && random.Next(8) == 0)
        {
            _services.Remove(name);
            return;
        }
        _services[name] = random.Next(6) switch
        {
            0 => service with { Replicas = random.Next(3) },
            1 => service with { Rule = version },
            2 => service with { Network = service.Network == "default" ? "inner" : "default" },
            3 => service with { Tag = service.Tag == "latest" ? "2" : "latest" },
            _ => service with { Version = version },
        };
    }

    public override string ToString() =>
        $"{{services: {{{string.Join(", ", _services.Select(pair => Format(pair.Key, pair.Value)))}}}, "
        + "networks: {inner: {}}, volumes: {data: {}}}";

    private static string Format(string name, StackService service)
    {
        var volumes = name == "db" ? """volumes: ["data:/data"], """ : "";
        var placement = name == "db" ? "placement: {constraints: [node.hostname==host1]}, " : "";
        var alias = CommandGenerator.AliasOf($"app_{name}");
        return $$$"""{{{name}}}: {image: "$APP:{{{service.Tag}}}", environment: [NAME=app_{{{name}}}, VERSION={{{service.Version}}}], """
            + $$$"""{{{volumes}}}networks: {{{{service.Network}}}: {aliases: [{{{alias}}}]}}, """
            + $$$"""deploy: {replicas: {{{service.Replicas}}}, labels: [rule={{{service.Rule}}}], {{{placement}}}"""
            + "endpoint_mode: $MODE, update_config: {monitor: 1s}, rollback_config: {monitor: 1s}}}";
    }

    private sealed record StackService
    {
        public int Replicas { get; init; } = 1;

        public int Version { get; init; }

        public int Rule { get; init; }

        public string Network { get; init; } = "default";

        public string Tag { get; init; } = "latest";
    }
}
