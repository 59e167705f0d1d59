namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>Follows new connections from an unknown outside client through an input chain, for all ports at once, to
/// find the ports that the chain closes. Pure.</summary>
/// <remarks>A rule that names a port and admits only some clients opens that port as its author intended. A rule that
/// admits some clients to all ports, such as the other nodes, says nothing about a published port.</remarks>
internal sealed class ChainWalk
{
    private readonly InputChain _input;
    private readonly IReadOnlyCollection<string> _uplinks;
    private PortSet _dropped = PortSet.Empty;

    /// <param name="uplinks">the interfaces of the default routes, on which outside clients arrive</param>
    public ChainWalk(InputChain input, IReadOnlyCollection<string> uplinks)
    {
        (_input, _uplinks) = (input, uplinks);
        var undecided = Walk(input.Name, PortSet.All, isCertain: true, namesPorts: false);
        if (input.DropsByDefault)
            _dropped = _dropped.Union(undecided);
    }

    public PortSet Closed => _dropped.Except(Limited);

    /// <summary>The ports that a rule opens to some clients.</summary>
    public PortSet Limited { get; private set; } = PortSet.Empty;

    /// <summary>The chains that every outside client enters.</summary>
    public HashSet<string> Entered { get; } = [];

    /// <param name="isCertain">every outside client of these ports gets here</param>
    /// <param name="namesPorts">a rule on the way has named the ports</param>
    /// <returns>the ports that continue in the calling chain</returns>
    private PortSet Walk(string chain, PortSet ports, bool isCertain, bool namesPorts)
    {
        if (isCertain)
            Entered.Add(chain);
        var (returned, mayHaveReturned) = (PortSet.Empty, PortSet.Empty);
        foreach (var rule in _input.Chains[chain])
        {
            var hit = ports.Intersect(rule.Ports);
            if (hit.IsEmpty || rule.Devices is ["lo"] || IsForOtherAddresses(rule))
                continue;
            var (matchesAll, isNamed) = (MatchesEveryClient(rule), namesPorts || rule.NamesPorts);
            var continuing = PortSet.Empty;
            switch (rule.Action)
            {
                case RuleAction.Accept when isNamed && !(isCertain && matchesAll):
                    Limited = Limited.Union(hit);
                    break;
                case RuleAction.Drop when matchesAll:
                    returned = returned.Union(hit.Intersect(mayHaveReturned));
                    _dropped = isCertain ? _dropped.Union(hit.Except(mayHaveReturned)) : _dropped;
                    break;
                case RuleAction.Return when matchesAll:
                    returned = returned.Union(hit);
                    break;
                case RuleAction.Return:
                    mayHaveReturned = mayHaveReturned.Union(hit);
                    break;
                case RuleAction.Jump:
                    continuing = Walk(rule.Target, hit, isCertain && matchesAll, isNamed);
                    break;
                case RuleAction.Goto:
                    var back = Walk(rule.Target, hit, isCertain && matchesAll, isNamed);
                    returned = matchesAll ? returned.Union(back) : returned;
                    break;
            }
            if (matchesAll)
                ports = ports.Except(hit).Union(continuing);
        }
        return ports.Union(returned);
    }

    /// <summary>A destination is taken to be the public address, unless the rule drops.</summary>
    private bool MatchesEveryClient(FilterRule rule) => rule is { IsUncertain: false, Source: null }
        && (rule.Destination is null || rule.Action != RuleAction.Drop)
        && (rule.Devices.IsEmpty
            || rule.Devices.Any(pattern => _uplinks.Any(uplink => FilterRule.DeviceMatches(pattern, uplink))));

    /// <summary>Loopback and multicast addresses.</summary>
    private static bool IsForOtherAddresses(FilterRule rule) =>
        rule.Destination?.BaseAddress.GetAddressBytes() is [127 or >= 224, _, _, _] or [0xff, ..];
}
