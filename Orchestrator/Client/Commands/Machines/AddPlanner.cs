using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Client.Commands.Machines;

internal enum MembershipStep
{
    None,
    Init,
    JoinAsWorker,
    JoinAsManager,
    Promote,
}

/// <summary>The steps of <c>machine add</c> on one host, in the order of <see cref="Describe"/>.</summary>
internal sealed record AddPlan(MembershipStep Membership)
{
    /// <summary>Null if the host is already a node, because only <c>machine upgrade</c> restarts a node.</summary>
    public Installation? Installation { get; init; }

    public IReadOnlyList<string> Packages { get; init; } = [];

    public bool StartsDocker { get; init; }

    /// <summary>Null lets the daemon use its setting, or the address of its route to the managers.</summary>
    public IPAddress? Advertise { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];

    public IEnumerable<string> Describe(MachineFacts facts) => new[]
    {
        Installation is { CopiesBinary: true } ? $"copy the binary to {facts.BinaryPath}" : null,
        Packages.Count > 0 ? $"install the packages {string.Join(", ", Packages)}" : null,
        StartsDocker ? "enable and start Docker" : null,
        Installation?.Unit is not null ? $"write {facts.UnitPath}" : null,
        Installation is not null ? "enable and start the swarmnet service" : null,
        Membership switch
        {
            MembershipStep.None => null,
            MembershipStep.Init => $"create a cluster at {Advertise?.ToString() ?? "the configured address"}",
            MembershipStep.JoinAsWorker => "join as a worker",
            MembershipStep.JoinAsManager => "join as a manager",
            MembershipStep.Promote => "promote the node to a manager",
        },
    }.OfType<string>();
}

/// <summary>Checks the hosts of one <c>machine add</c>, and decides their steps. Pure.</summary>
/// <param name="nodes">the cluster's nodes; empty if it does not exist yet</param>
/// <param name="advertise">an address, a subnet or an interface</param>
internal sealed class AddPlanner(
    IReadOnlyList<NodeDto> nodes, IReadOnlyList<MachineBinary> binaries, bool asManagers, string? advertise)
{
    private const long MinFreeBytes = 2L << 30;
    private const int MaxClockSeconds = 300;
    private const int WarnClockSeconds = 10;

    private static readonly Version MinKernelForNetworks = new(5, 10);
    private static readonly Version MinRestic = new(0, 14);

    private readonly Dictionary<string, string> _plannedNames = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<IPAddress, string> _plannedAddresses = [];

    /// <param name="name">the host as the user named it</param>
    /// <param name="facts">what host.sh found on the host. <c>Has</c> tests for a program or a finding: "membership"
    /// is a node's state on disk, "cluster-port" a listener on port 2377, and "listen-addr" a daemon setting.</param>
    /// <param name="info">null if no daemon responds</param>
    /// <exception cref="CliException">all reasons why the host cannot be added</exception>
    public AddPlan Plan(string name, MachineFacts facts, InfoDto? info, bool initsCluster)
    {
        if (info is { Swarm.LocalNodeState: not "inactive" })
            return PlanForMember(facts, info.Swarm);
        List<string> problems = [], warnings = [];
        var joinStep = asManagers ? MembershipStep.JoinAsManager : MembershipStep.JoinAsWorker;
        var step = initsCluster ? MembershipStep.Init : joinStep;
        CheckDaemon(facts, info, problems);
        var installation = Installation.Plan(facts, binaries, problems);
        if (installation?.Warning is { } warning)
            warnings.Add(warning);
        var packages = PackagesOf(facts, problems, warnings);
        CheckSystem(facts, problems, warnings);
        var address = PlanAddress(facts, step, problems, warnings);
        var hostname = info?.Name is { Length: > 0 } configured ? configured : facts.Hostname;
        CheckHostname(hostname, problems);
        Installation.ThrowIfAny(problems);
        _plannedNames[hostname] = name;
        if (address is not null)
            _plannedAddresses[address] = name;
        return new AddPlan(step)
        {
            Installation = installation,
            Packages = packages,
            // Docker's service is not yet active and enabled. A socket without dockerd belongs to another engine.
            StartsDocker = !facts.Has("docker-service") && (facts.Has("dockerd") || !facts.Has("docker-socket")),
            Advertise = address,
            Warnings = warnings,
        };
    }

    /// <summary>The addresses from which a host may connect to the other nodes.</summary>
    public IEnumerable<IPAddress> CandidateAddresses(MachineFacts facts) =>
        facts.Addresses.Where(MatchesAdvertise).Select(local => local.Address);

    private static void CheckDaemon(MachineFacts facts, InfoDto? info, List<string> problems)
    {
        if (info is null && facts.Has("membership"))
            problems.Add("The host has the state of a cluster in /var/lib/swarmnet, but no daemon responds. "
                + "Start it with \"systemctl start swarmnet\", or delete the state.");
        if (info is not null && facts.RunningDigest.Length == 0)
            problems.Add("A daemon runs outside the systemd service. Stop it first.");
    }

    private IPAddress? PlanAddress(
        MachineFacts facts, MembershipStep step, List<string> problems, List<string> warnings)
    {
        var isManager = step != MembershipStep.JoinAsWorker;
        if (isManager && facts.Has("cluster-port") && !facts.Has("listen-addr"))
            problems.Add("TCP port 2377 is in use, perhaps by Docker's swarm mode. Free it, or set \"listen-addr\" in "
                + "/etc/swarmnet/swarmnet.json.");
        // On a manager, advertise-addr in the daemon's configuration would override the flag at the next start.
        var isConfigured = isManager && facts.Has("advertise-addr");
        if (isConfigured && advertise is not null)
            warnings.Add("the daemon's own advertise-addr setting applies instead of --advertise-addr");
        var needsAddress = !isConfigured && (step == MembershipStep.Init || advertise is not null);
        var address = needsAddress ? AddressOf(facts, problems) : null;
        if (address is not null && OwnerOf(address) is { } owner)
            problems.Add($"{owner} has the same address, {address}. Choose another with --advertise-addr SUBNET.");
        return address;
    }

    private void CheckHostname(string hostname, List<string> problems)
    {
        if (_plannedNames.TryGetValue(hostname, out var other))
            problems.Add($"{other} has the same host name, {hostname}. Rename one: hostnamectl set-hostname NAME");
        else if (nodes.FirstOrDefault(node =>
            hostname.Equals(node.Description.Hostname, StringComparison.OrdinalIgnoreCase)) is { } existing)
            problems.Add($"The cluster has a node named {hostname}. Rename this host with \"hostnamectl set-hostname "
                + $"NAME\", or remove that node if this host replaces it: swarmnet node rm {existing.Id}");
    }

    private string? OwnerOf(IPAddress address) => _plannedAddresses.GetValueOrDefault(address)
        ?? nodes.Where(node => node.Status.State == "ready" && node.Status.Addr == address.ToString())
            .Select(NameSearch.NameOf).FirstOrDefault();

    private AddPlan PlanForMember(MachineFacts facts, SwarmInfoDto local)
    {
        if (local.LocalNodeState == "locked")
            throw new CliException(
                ExitCode.Conflict, "the host is a locked manager", null, "Run \"swarmnet unlock\" on it.");
        var node = nodes.FirstOrDefault(node => node.Id == local.NodeId) ?? throw new CliException(
            ExitCode.Conflict, "the host is a node of another cluster and was not changed",
            $"its managers: {string.Join(", ", (local.RemoteManagers ?? []).Select(manager => manager.Addr))}",
            "To move it, run \"swarmnet leave\" on it first.");
        return new AddPlan(asManagers && node.Spec.Role != "manager" ? MembershipStep.Promote : MembershipStep.None)
        {
            Warnings = binaries.Any(binary => binary.Digest == facts.RunningDigest)
                ? []
                : ["the node runs another build; to replace it: swarmnet machine upgrade"],
        };
    }

    private static List<string> PackagesOf(MachineFacts facts, List<string> problems, List<string> warnings)
    {
        var needsDocker = !facts.Has("dockerd") && !facts.Has("docker-socket");
        List<string> packages =
        [
            .. needsDocker ? ["docker.io"] : Array.Empty<string>(),
            .. Missing("nft", "nftables"), .. Missing("ip", "iproute2"), .. Missing("conntrack", "conntrack"),
        ];
        if (facts.Restic is { } restic && restic < MinRestic)
            warnings.Add($"backups need restic {MinRestic} or later, not {restic}: install it from restic's releases");
        if (!facts.Has("apt-get"))
        {
            if (!facts.Has("restic"))
                warnings.Add("volumes on this host cannot be backed up or restored without restic");
            if (packages.Count > 0)
                problems.Add($"Packages are installed only with apt, which {facts.Distribution} does not have. "
                    + $"Install the equivalents of these first: {string.Join(", ", packages)}");
            if (!facts.Has("wg"))
                warnings.Add("this host needs wireguard-tools to be in a cluster with other hosts");
            return [];
        }
        packages.AddRange([.. Missing("wg", "wireguard-tools"), .. Missing("restic", "restic")]);
        packages.AddRange(Missing("update-ca-certificates", "ca-certificates"));
        // docker.io only recommends this package, but no container starts without it if the kernel has AppArmor.
        if (needsDocker && facts.Has("apparmor"))
            packages.AddRange(Missing("apparmor_parser", "apparmor"));
        if (packages.Count > 0 && facts.Dpkg == "interrupted")
            problems.Add("An earlier package installation was interrupted. Run: dpkg --configure -a");
        if (packages.Count > 0 && facts.Dpkg == "locked")
            warnings.Add("another package manager is running; the installation waits up to 5 minutes for it");
        return packages;

        string[] Missing(string program, string package) => facts.Has(program) ? [] : [package];
    }

    private static void CheckSystem(MachineFacts facts, List<string> problems, List<string> warnings)
    {
        if (facts.FreeForData is { } free && free < MinFreeBytes)
            problems.Add($"/var/lib needs {Amounts.OfBytes(MinFreeBytes)} of disk space, but only "
                + $"{Amounts.OfBytes(free)} is free.");
        var (seconds, direction) = (Math.Abs(facts.ClockAhead ?? 0), facts.ClockAhead > 0 ? "ahead of" : "behind");
        if (seconds > MaxClockSeconds)
            problems.Add($"The host's clock is {seconds} s {direction} this computer's. Synchronize both with NTP.");
        else if (seconds > WarnClockSeconds)
            warnings.Add($"the host's clock is {seconds} s {direction} this computer's");
        if (facts.Kernel is { } kernel && kernel < MinKernelForNetworks)
            warnings.Add($"networks and the routing mesh need Linux {MinKernelForNetworks} or later, not {kernel}");
    }

    private IPAddress? AddressOf(MachineFacts facts, List<string> problems)
    {
        var matching = facts.Addresses.Where(MatchesAdvertise).ToList();
        var ipv4 = matching.Where(local => local.Address.AddressFamily == AddressFamily.InterNetwork).ToList();
        var preferred = ipv4.Count > 0 ? ipv4 : matching;
        if (preferred is [var only])
            return only.Address;
        var all = string.Join(", ", facts.Addresses.Select(local => local.ToString()).DefaultIfEmpty("none"));
        problems.Add($"The host has {(matching.Count == 0 ? "no address" : "several addresses")}"
            + (advertise is null ? "" : $" for {advertise}")
            + $". Choose one with --advertise-addr SUBNET or INTERFACE. Its addresses: {all}");
        return null;
    }

    private bool MatchesAdvertise(MachineAddress local) => advertise switch
    {
        null => !local.Interface.StartsWith("docker", StringComparison.Ordinal)
            && !local.Interface.StartsWith("br-", StringComparison.Ordinal)
            && !local.Interface.StartsWith("veth", StringComparison.Ordinal),
        _ when IPNetwork.TryParse(advertise, out var subnet) => subnet.Contains(local.Address),
        _ when IPAddress.TryParse(advertise, out var address) => address.Equals(local.Address),
        _ => local.Interface == advertise,
    };
}
