using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>The script that tests a kernel, with shell functions in place of the programs.</summary>
internal sealed class KernelFeatureTests
{
    [TestCase("table ip t*dup", true, "nft_dup_ipv4")]
    [TestCase("table ip6 t*dup", true, "nft_dup_ipv6")]
    [TestCase("table ip6 t*dup", false, "")]
    [TestCase("nothing", true, "")]
    public async Task A_missing_module_is_named(string failing, bool hasIpv6, string module)
    {
        var programs = "ip() { :; }; tc() { cat; }\n"
            + $"nft() {{ case $1 in {failing.Replace(' ', '?')}*) return 1; esac; }}\n";
        var test = NetworkSupport.FeatureTest(hasIpv6);
        var script = test[test.IndexOf("-c") + 1];
        var run = new NetworkTools(TimeProvider.System)
            .RunAsync("", ["sh", "-c", programs + script, "sh"], "", CancellationToken.None);
        if (module.Length == 0)
            Assert.That(await run, Is.EqualTo("sh\n"), "the last step has run");
        else
            await Assert.ThatAsync(() => run, Throws.TypeOf<NetworkException>().With.Message.EndWith(module));
    }
}
