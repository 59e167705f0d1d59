using System.Text;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class ComposeServiceNameTests
{
    [Test]
    public void A_name_belongs_to_the_stack_and_its_variables_are_expanded()
    {
        var plan = Plan("""{front: {services: [blue], ports: ["http=80:${PORT:-8080}", 53/udp]}, db: {external_name: db.example.com, network: back}}""");
        var spec = plan.ServiceNames.Single(name => name.Spec.DnsName == "front").Spec;
        Assert.That((spec.Name, spec.Network, spec.Services!.Single()), Is.EqualTo(("shop_front", "shop_default", "shop_blue")));
        Assert.That(string.Join(' ', spec.Ports!.Select(ServiceNamePortSyntax.Format)), Is.EqualTo("http=80:8080/tcp 53/udp"));
        Assert.That(spec.Labels!["com.docker.stack.namespace"], Is.EqualTo("shop"));
        Assert.That(plan.Networks.Select(network => network.Name), Does.Contain("shop_back"));
    }

    [TestCase("{services: [bleu]}", "service \"bleu\" is not defined")]
    [TestCase("{services: [blue], network: back}", "is not on the network \"back\"")]
    [TestCase("{services: [blue], ports: [http]}", "is not [NAME=]PORT")]
    [TestCase("{services: [blue], ports: [80, '80:81']}", "listed twice")]
    [TestCase("{services: [blue], headles: true}", "unknown key")]
    [TestCase("{}", "leads nowhere")]
    public void A_mistake_is_reported_with_its_line(string name, string error) => Assert.That(
        $"{Assert.Throws<ComposeException>(() => Plan($"{{front: {name}}}"))!.Problems.Single()}",
        Does.Contain("compose.yml:3").And.Contain(error));

    private static StackPlan Plan(string names) => StackPlanner.Plan(new ComposeInput
    {
        Name = "shop",
        Files = ["compose.yml"],
        Folder = "/srv/shop",
        Home = "/srv",
        Variable = _ => null,
        ReadFile = path => path.EndsWith("compose.yml", StringComparison.Ordinal)
            ? Encoding.UTF8.GetBytes("services: {blue: {image: app}}\nnetworks: {back: {}}\nx-swarmnet-names: " + names + "\n")
            : null,
    });
}
