using System.Diagnostics;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Tests.Integration.Runtime.Processes;

[Category("Lab"), Category("Component")]
public sealed class TrustedMountsTests
{
    [TestCase("-m", true)]
    [TestCase("-Urm", false)]
    public async Task Only_mounts_of_our_own_user_namespace_are_entered(string options, bool isTrusted)
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("entering namespaces needs root");
        using var task = new Conversation(new ProcessStartInfo("unshare", [options, "sh", "-c", "echo ready; exec cat"]));
        await task.ExpectAsync("ready");

        using var mounts = TaskNamespaces.OpenTrustedMounts(task.Pid);
        string[] words = [.. Nsenter.Prefix(task.Pid, mounts, "/"), "readlink", "/proc/self/ns/mnt"];
        var result = await Programs.RunAsync(new ProcessStartInfo(words[0], words[1..]));

        var expected = new FileInfo($"/proc/{(isTrusted ? task.Pid : Environment.ProcessId)}/ns/mnt").LinkTarget;
        Assert.That(result.Output.Trim(), Is.EqualTo(expected), result.All);
    }
}
