using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Tests the lab itself: hosts reach each other, can be partitioned, and are cleaned up fully.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
public sealed class LabTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Test]
    public async Task Hosts_have_names_and_reach_each_other_unless_cut_off_and_nothing_of_them_stays()
    {
        int left;
        string directory;
        await using (var lab = await Lab.UpAsync(2))
        {
            directory = lab.Directory;
            await lab.DockerAsync(2, "run", "-d", "busybox:local");
            Assert.That(await OutputAsync(lab, 1, "hostname"), Is.EqualTo("host1\n"));
            Assert.That(await ReachesAsync(lab, 1, lab.Address(2)));
            await lab.Cut(2);
            Assert.That(await ReachesAsync(lab, 1, lab.Address(2)), Is.False);
            await lab.Heal(2);
            Assert.That(await ReachesAsync(lab, 1, lab.Address(2)));
            using var forgotten = lab.StartInHost(1, "sleep", "1000");
            left = forgotten.Id;
            Assert.That(await File.ReadAllTextAsync($"/proc/{lab.EnginePid(1)}/comm"), Is.EqualTo("dockerd\n"));
        }
        Assert.That(Directory.Exists(directory), Is.False);
        Assert.That(await File.ReadAllTextAsync("/proc/self/mounts"), Does.Not.Contain(directory + "/"));
        Assert.That(Directory.Exists($"/proc/{left}") && await IsSleepAsync(left), Is.False, "a program of the host");
    }

    [Test]
    public async Task Hosts_have_files_of_their_own_where_programs_run_and_a_client_on_another_network()
    {
        await using var lab = await Lab.HostsAsync(2);
        (await lab.RunAsync(1, "ip", "netns", "add", "of-host1")).Succeeded();
        Assert.That((await lab.RunAsync(1, "ip", "netns")).Succeeded(), Does.StartWith("of-host1"));
        Assert.That((await lab.RunAsync(2, "ip", "netns")).Succeeded(), Is.Empty);
        Assert.That(File.Exists("/run/netns/of-host1"), Is.False);
        Assert.That((await lab.RunAsync(2, "ls", "/sys/class/net")).Succeeded().Split('\n'), Is.EqualTo(new[] { "eth0", "lo" }));
        await File.WriteAllTextAsync(Path.Combine(lab.Directory, "2", "resolv.conf"), "nameserver 192.0.2.10\n");
        Assert.That((await lab.RunAsync(2, "cat", "/etc/resolv.conf")).Succeeded(), Is.EqualTo("nameserver 192.0.2.10"));

        using var listener = lab.Host(2).Tcp(AddressFamily.InterNetworkV6);
        listener.DualMode = true;
        listener.Bind(new IPEndPoint(IPAddress.IPv6Any, 80));
        listener.Listen();
        foreach (var (address, peer) in new[] { (lab.Address(2), "::ffff:192.0.2.10"), (Lab.Address6(2), "fd02::10") })
        {
            using var client = lab.Client.Tcp(IPAddress.Parse(address).AddressFamily);
            using var limit = new CancellationTokenSource(WaitTimeout);
            await client.ConnectAsync(address, 80, limit.Token);
            using var accepted = await listener.AcceptAsync(limit.Token);
            Assert.That(((IPEndPoint)accepted.RemoteEndPoint!).Address, Is.EqualTo(IPAddress.Parse(peer)));
        }
    }

    [Test]
    public async Task A_host_is_set_up_like_a_common_server_also_after_a_reboot()
    {
        await using var lab = await Lab.UpAsync(1);
        await lab.Reboot(1);
        if (Environment.GetEnvironmentVariable("DOCKERD") is null)
        {
            var engine = (await lab.DockerAsync(1, "info", "-f", "{{.ServerVersion}} {{.DriverStatus}}")).Split('.', 2);
            var isNewest = Environment.GetEnvironmentVariable("LAB_ENGINE") == "newest";
            Assert.That(int.Parse(engine[0], CultureInfo.InvariantCulture), isNewest ? Is.AtLeast(28) : Is.EqualTo(26));
            Assert.That(engine[1], Does.Contain("io.containerd.snapshotter"));
        }
        Assert.That((await lab.RunAsync(1, "sh", "-c", "cp /bin/true /run && /run/true")).ExitCode, Is.EqualTo(126));
        Assert.That(await OutputAsync(lab, 1, "sysctl", "-n", "net.ipv4.conf.eth0.rp_filter"), Is.EqualTo("1\n"));
        Assert.That(await OutputAsync(lab, 1, "cat", "/etc/resolv.conf"), Does.StartWith("nameserver 127.0.0.53\n"));
        Assert.That(await OutputAsync(lab, 1, "getent", "hosts", "client"), Does.Contain("client.lab.test"));

        (await lab.RunAsync(1, "busybox", "httpd", "-p", "127.0.0.53:53", "-h", lab.Pages)).Succeeded();
        var own = await lab.RunAsync(1, "curl", "-sSm20", "--noproxy", "*", "http://127.0.0.53:53/ok");
        Assert.That(own.Succeeded(), Is.EqualTo("ok"), "a test's own server replaces the stub resolver");
    }

    [Test]
    public async Task A_host_that_is_restarted_has_its_files_and_address_and_nothing_else()
    {
        await using var lab = await Lab.HostsAsync(2);
        (await lab.RunAsync(2, "ip", "link", "add", "x", "type", "bridge")).Succeeded();
        (await lab.RunAsync(2, "touch", "/run/x")).Succeeded();
        using var running = lab.StartInHost(2, "sleep", "1000");
        await Eventually.Get("a program in the host", () => IsSleepAsync(running.Id), isThere => isThere);
        await lab.Reboot(2);
        await EndAsync(running);
        Assert.That((await lab.RunAsync(2, "ls", "/sys/class/net", "/run")).Succeeded(), Does.Not.Contain("x\n"));
        Assert.That(await ReachesAsync(lab, 1, lab.Address(2)));
    }

    [Test]
    public async Task Each_host_has_its_own_project_folder_which_survives_a_reboot()
    {
        await using var lab = await Lab.HostsAsync(2);
        (await lab.RunAsync(1, "touch", $"{lab.Project}/rows")).Succeeded();
        await lab.Reboot(1);
        Assert.That((await lab.RunAsync(1, "ls", lab.Project)).Succeeded(), Is.EqualTo("rows"));
        Assert.That((await lab.RunAsync(2, "ls", lab.Project)).Succeeded(), Is.Empty);
        Assert.That($"{lab.ProjectOf(1)}/rows", Does.Exist);
    }

    [Test]
    public async Task Process_tasks_end_with_their_host_and_with_the_lab()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2, "process");
        (await cluster.RunAsync("service", "create", "-d", "--name", "idle", "--mode", "global", "sleep", "300"))
            .Succeeded();
        var tasks = await cluster.Api.WaitRunningAsync("idle", 2);
        int[] processes = [cluster.Daemon(1).TaskProcesses().Single(), cluster.Daemon(2).TaskProcesses().Single()];

        await cluster.Lab.Reboot(2);
        Assert.That(processes.Where(Programs.Runs), Is.EqualTo(processes[..1]));

        await cluster.Lab.DownAsync();
        Assert.That(processes.Where(Programs.Runs), Is.Empty);
        string[] hierarchies = ["/sys/fs/cgroup", "/sys/fs/cgroup/pids"];
        var groups = hierarchies.SelectMany(root => tasks.Select(task => $"{root}/swarmnet/{task.Id}"));
        Assert.That(groups.Where(Directory.Exists), Is.Empty);
    }

    [Test]
    public async Task A_one_way_partition_drops_only_inbound_traffic_and_can_be_healed()
    {
        await using var lab = await Lab.HostsAsync(2);
        await lab.Deafen(1, 2);
        Assert.That(await ReachesAsync(lab, 1, lab.Address(2)), Is.False, "the answer does not come back");
        Assert.That(await OutputAsync(lab, 2, "cat", "/proc/net/snmp"), Does.Contain("InType8"), "but host 2 was asked");
        Assert.That(await ReachesAsync(lab, 2, lab.Address(1)), Is.False);
        Assert.That(await OutputAsync(lab, 1, "cat", "/proc/net/snmp"), Does.Not.Contain("InType8"), "host 1 was not");
        await lab.Hear(1);
        Assert.That(await ReachesAsync(lab, 1, lab.Address(2)));
    }

    private static async Task<bool> IsSleepAsync(int process) =>
        (await File.ReadAllTextAsync($"/proc/{process}/cmdline")).StartsWith("sleep", StringComparison.Ordinal);

    private static async Task<bool> ReachesAsync(Lab lab, int host, string address)
    {
        using var ping = lab.StartInHost(host, "busybox", "ping", "-c", "1", "-W", "2", address);
        await EndAsync(ping);
        return ping.ExitCode == 0;
    }

    private static async Task<string> OutputAsync(Lab lab, int host, string program, params string[] arguments)
    {
        using var process = lab.StartInHost(host, program, arguments);
        var output = await process.StandardOutput.ReadToEndAsync();
        await EndAsync(process);
        return output;
    }

    private static async Task EndAsync(Process process)
    {
        using var limit = new CancellationTokenSource(WaitTimeout);
        await process.WaitForExitAsync(limit.Token);
    }
}
