using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class ContainerMapperTests
{
    private static readonly Version Api = new(1, 41);

    [Test]
    public void An_executable_config_on_a_noexec_file_system_gets_a_non_recursive_mount([Values] bool isNoExec)
    {
        var folder = new TaskFolder("/run/x/t1", [],
            [new FileReference { Id = new FileId("1"), Name = "start", Target = "/start", Mode = 0b111_101_101 }]) { IsNoExec = isNoExec };
        var host = ContainerMapper.Map(RuntimeTasks.Task("t1") with { Files = folder }, Api).HostConfig!;
        Assert.That(host.Mounts!.Any(mount => mount is { ReadOnly: true, BindOptions.ReadOnlyNonRecursive: true }), Is.EqualTo(isNoExec));
        Assert.That(host.Binds is null, Is.EqualTo(isNoExec));
    }

    [Test]
    public void NoNewPrivileges_is_a_security_option() => Assert.That(
        ContainerMapper.Map(RuntimeTasks.Task("t1", new ContainerSpec { Image = "x", NoNewPrivileges = true }), Api).HostConfig!.SecurityOpt,
        Is.EqualTo(new[] { "no-new-privileges" }));

    [Test]
    public async Task Unset_fields_are_omitted_from_the_create_request()
    {
        var body = "";
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            using var reader = new StreamReader(context.Request.Body);
            body = await reader.ReadToEndAsync();
            await context.Json("""{"Id":"c1"}""", 201);
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await runtime.PrepareAsync(RuntimeTasks.Task("t1"), default);
        Assert.That(SentJson.Said(JsonNode.Parse(body)), Is.EqualTo(
            "{\"Name\":\"web.1.t1\",\"Image\":\"busybox:local\",\"Labels\":{" +
            "\"com.docker.swarm.node.id\":\"node1\",\"com.docker.swarm.service.id\":\"service1\"," +
            "\"com.docker.swarm.service.name\":\"web\"," +
            "\"com.docker.swarm.task.id\":\"t1\",\"com.docker.swarm.task.name\":\"web.1.t1\"," +
            "\"swarmnet.cluster.id\":\"cluster1\",\"swarmnet.namespace\":\"default\",\"swarmnet.task.id\":\"t1\"}}"));
        Assert.That(body, Does.Not.Contain("\"Cmd\"").And.Not.Contain("\"Entrypoint\"").And.Not.Contain("\"Env\""),
            "an empty list would replace the image's");
    }

    [Test]
    public void Our_labels_win_over_the_users()
    {
        var users = StringMap.Empty.Add(LabelNames.ClusterId, "other").Add("a", "b");
        var spec = new ContainerSpec { Image = "x", Labels = users };
        var labels = ContainerMapper.Map(RuntimeTasks.Task("t1", spec), Api).Labels!;
        Assert.That(labels[LabelNames.ClusterId], Is.EqualTo("cluster1"));
        Assert.That(labels["a"], Is.EqualTo("b"));
    }

    [Test]
    public void Secrets_and_configs_are_bound_from_the_hosts_memory_read_only()
    {
        var folder = new TaskFolder("/run/x/t1",
            [new FileReference { Id = new FileId("1"), Name = "db", Target = "db" }],
            [new FileReference { Id = new FileId("2"), Name = "conf", Target = "/etc/a:b" }]);
        var host = ContainerMapper.Map(RuntimeTasks.Task("t1") with { Files = folder }, Api).HostConfig!;
        Assert.That(host.Binds, Is.EqualTo(new[] { "/run/x/t1/secrets/db:/run/secrets/db:ro,z" }));
        var mount = host.Mounts!.Single();
        Assert.That((mount.Source, mount.Target, mount.ReadOnly, mount.Type),
            Is.EqualTo(("/run/x/t1/configs/etc/a:b", "/etc/a:b", true, "bind")));
    }

    [Test]
    public void A_hosts_line_becomes_an_entry_for_each_of_its_names()
    {
        var body = ContainerMapper.Map(RuntimeTasks.Task("t1", new ContainerSpec
        {
            Image = "x",
            Hosts = ["10.0.0.1 db db.local", "fd00::1\tv6", "host-gateway host"],
        }), Api);
        Assert.That(body.HostConfig!.ExtraHosts, Is.EqualTo(new[] { "db:10.0.0.1", "db.local:10.0.0.1", "v6:fd00::1", "host:host-gateway" }));
    }

    [Test]
    public void Durations_are_nanoseconds_and_grace_is_never_shortened()
    {
        var body = ContainerMapper.Map(RuntimeTasks.Task("t1", new ContainerSpec
        {
            Image = "x",
            StopGracePeriod = TimeSpan.FromMilliseconds(1500),
            Health = new HealthCheck { Test = ["CMD", "true"], Interval = TimeSpan.FromMilliseconds(250), Retries = 4 },
        }), Api);
        Assert.That(body.StopTimeout, Is.EqualTo(TimeSpan.FromSeconds(2)));
        Assert.That(body.Healthcheck!.Interval, Is.EqualTo(TimeSpan.FromMilliseconds(250)));
        Assert.That(body.Healthcheck.Retries, Is.EqualTo(4));
    }

    [Test]
    public void Ports_of_one_target_share_a_key_and_a_free_port_is_asked_for_by_an_empty_number()
    {
        var task = RuntimeTasks.Task("t1") with
        {
            HostPorts =
            [
                new PortConfig { Target = 80, Published = 8080 },
                new PortConfig { Target = 80, Published = 8081, HostIp = "127.0.0.1" },
                new PortConfig { Target = 53, Protocol = PortProtocol.Udp },
            ],
        };
        var bindings = ContainerMapper.Map(task, Api).HostConfig!.PortBindings!;
        Assert.That(bindings["80/tcp"]!.Select(port => port.HostPort), Is.EqualTo(new[] { "8080", "8081" }));
        Assert.That(bindings["80/tcp"]!.Select(port => port.HostIP), Is.EqualTo(new[] { "", "127.0.0.1" }));
        Assert.That(bindings["53/udp"]!.Single().HostPort, Is.Empty);
    }

    [Test]
    public void Devices_keep_their_host_paths_in_the_container()
    {
        var devices = ContainerMapper.Map(RuntimeTasks.Task("t1") with { Devices = ["/dev/ttyS0"] }, Api).HostConfig!.Devices!;
        Assert.That((devices.Single().PathOnHost, devices.Single().PathInContainer, devices.Single().CgroupPermissions),
            Is.EqualTo(("/dev/ttyS0", "/dev/ttyS0", "rwm")));
    }

    [Test]
    public void A_task_with_networks_has_their_name_servers_and_exposes_its_ports()
    {
        var task = RuntimeTasks.Task("t1", new ContainerSpec { Image = "x", Dns = new DnsConfig { Search = ["a"] } }) with
        {
            ResolverFile = "/data/resolv/t1", NetworkPorts = [new PortConfig { Target = 80, Published = 8080 }],
        };
        var body = ContainerMapper.Map(task, Api);
        Assert.That(body.HostConfig!.Binds, Is.EqualTo(new[] { "/data/resolv/t1:/etc/resolv.conf:rw,z" }));
        Assert.That(body.HostConfig!.DNSSearch, Is.Null, "the file has it");
        Assert.That(body.ExposedPorts!.Keys, Is.EqualTo(new[] { "80/tcp" }));
        Assert.That(body.HostConfig!.PortBindings, Is.Empty);
    }

    [Test]
    public void A_user_mounted_resolv_conf_is_not_overridden()
    {
        var own = new Mount { Type = MountType.Bind, Source = "/srv/resolv", Target = "/etc/resolv.conf" };
        var task = RuntimeTasks.Task("t1", new ContainerSpec { Image = "x", Mounts = [own] }) with { ResolverFile = "/r" };
        Assert.That(ContainerMapper.Map(task, Api).HostConfig!.Binds, Is.Null);
    }

    [TestCase(NodeNetworks.Host)]
    [TestCase(NodeNetworks.Bridge)]
    [TestCase(NodeNetworks.None)]
    public void A_node_local_network_becomes_the_network_mode(string network) => Assert.That(
        ContainerMapper.Map(RuntimeTasks.Task("t1") with { NodeNetwork = network }, Api).HostConfig!.NetworkMode,
        Is.EqualTo(network));

    [TestCase(true, "[] [c1:ro]")]
    [TestCase(false, "[v1:/data:ro /srv:/srv:ro] []")]
    public void Sharing_only_volumes_does_not_share_resolv_conf(bool network, string expected)
    {
        var host = new Engine.HostConfig();
        ContainerMapper.AddShared(host, [new SharedContainer(
            new Dependency("cache") { Network = network, Volumes = true, ReadOnly = true }, "c1",
            [
                new Engine.MountPoint { Type = "bind", Source = "/data/resolv/t1", Destination = "/etc/resolv.conf" },
                new Engine.MountPoint { Type = "volume", Name = "v1", Source = "", Destination = "/data", RW = true },
                new Engine.MountPoint { Type = "bind", Source = "/srv", Destination = "/srv", RW = true },
            ])]);
        Assert.That($"[{string.Join(' ', host.Binds ?? [])}] [{string.Join(' ', host.VolumesFrom ?? [])}]", Is.EqualTo(expected));
    }

    [TestCase("1.41", false)]
    [TestCase("1.42", true)]
    public void Creating_a_missing_bind_source_depends_on_the_API_version(string api, bool can)
    {
        var mount = new Mount { Source = "/srv/new", Target = "/data", Bind = new BindOptions { CreateMountpoint = true } };
        Assert.That(EngineMountMapper.AsBind(mount, Version.Parse(api)), Is.EqualTo(api == "1.41" ? "/srv/new:/data:rw" : null));
        if (can)
            Assert.That(EngineMountMapper.Map(mount, Version.Parse(api)).BindOptions!.CreateMountpoint, Is.True);
        else
            Assert.That(Assert.Throws<RuntimeException>(() => EngineMountMapper.Map(mount, Version.Parse(api))).Message,
                Does.Contain("bind-create-src").And.Contain("/data").And.Contain("1.42").And.Contain("1.41"));
    }

    [Test]
    public void A_mount_option_that_an_old_engine_would_ignore_is_refused()
    {
        var mount = new Mount
        {
            Type = MountType.Volume,
            Source = "v",
            Target = "/data",
            Volume = new VolumeOptions { Subpath = "a" },
        };
        var e = Assert.Throws<RuntimeException>(() => EngineMountMapper.Map(mount, Api));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(e.Message, Does.Contain("/data").And.Contain("1.45").And.Contain("1.41"));
        Assert.That(EngineMountMapper.Map(mount, new Version(1, 45)).VolumeOptions!.Subpath, Is.EqualTo("a"));
    }
}
