using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class TaskSocketsTests
{
    /// <summary>Any existing file can stand for the engine's socket.</summary>
    private static readonly TaskSockets Sockets = new("/run/absent/swarmnet.sock", "/dev/null", new());

    [TestCase("/var/run/docker.sock", DockerSocketMode.Cluster, "/run/absent/swarmnet.sock.d/rw")]
    [TestCase("//run/./docker.sock", DockerSocketMode.ReadOnly, "/run/absent/swarmnet.sock.d/ro")]
    [TestCase("/var/lib/../run/docker.sock", DockerSocketMode.ReadOnly, "/run/absent/swarmnet.sock.d/ro")]
    [TestCase("/dev/null", DockerSocketMode.Cluster, "/run/absent/swarmnet.sock.d/rw")]
    [TestCase("/var/run/docker.sock", DockerSocketMode.Engine, "/var/run/docker.sock")]
    [TestCase("/var/run", DockerSocketMode.Cluster, "/var/run")]
    [TestCase("/run/docker.socket", DockerSocketMode.ReadOnly, "/run/docker.socket")]
    public void Only_a_mount_of_the_engines_socket_is_redirected(string source, DockerSocketMode mode, string expected) =>
        Assert.That(Redirect(source, mode), Is.EqualTo(expected));

    [TestCase("/")]
    [TestCase("/var/run/")]
    [TestCase("/srv/..")]
    [TestCase("/run/absent")]
    [TestCase("/var/run/absent/swarmnet.sock")]
    public void A_read_only_socket_excludes_mounts_with_full_access(string source) => Assert.That(
        () => Redirect(source, DockerSocketMode.ReadOnly), Throws.TypeOf<RuntimeException>().With.Message.Contain("gives full access"));

    private static string Redirect(string source, DockerSocketMode mode) => Sockets.Redirect(
        new ContainerSpec { Image = "app", Mounts = [new Mount { Type = MountType.Bind, Source = source, Target = "/socket" }] }, mode).Mounts[0].Source;
}
