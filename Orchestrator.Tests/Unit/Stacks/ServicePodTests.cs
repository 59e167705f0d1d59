using System.Text;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class ServicePodTests
{
    private const string Sidecar = "image: x, x-swarmnet-pod: { of: web, kind: sidecar }";
    private const string Init = "image: x, x-swarmnet-pod: { of: web, kind: init }";

    [Test]
    public void Services_join_the_pod_with_their_own_settings()
    {
        var plan = Plan(
            $"Log_Ship: {{ {Sidecar}, volumes: ['tmp:/in:ro'], mem_limit: 1m, pre_stop: [{{ command: echo \"a b\" }}],"
            + " network_mode: 'service:web', secrets: [{ source: pw, env: PW }],"
            + " deploy: { labels: { swarmnet.ready.tcp: '81' } } }");
        var member = plan.Services.Single().Spec.TaskTemplate!.Pod!.Containers!.Single();
        Assert.That(plan.Warnings, Is.Empty);
        Assert.That((member.Name, member.Kind), Is.EqualTo(("log-ship", "sidecar")));
        Assert.That(member.Resources!.Limits!.MemoryBytes, Is.EqualTo(1 << 20));
        Assert.That(
            member.Options!.Select(option => $"{option.Key}={option.Value}"),
            Is.EqualTo(["swarmnet.pre-stop=[\"echo\",\"a b\"]", "swarmnet.ready.tcp=81"]));
        Assert.That(member.ContainerSpec!.Secrets!.Single().File!.Name, Is.EqualTo("swarmnet.env:PW"));
        var mount = member.ContainerSpec.Mounts!.Single();
        Assert.That((mount.Source, mount.VolumeOptions!.DriverConfig!.Options!["size"]), Is.EqualTo(("tmp", "1024")));
    }

    [TestCase($"a: {{ {Sidecar} }}, b: {{ {Init} }}, c: {{ {Init} }}", "b c a")]
    [TestCase($"a: {{ {Sidecar} }}, b: {{ {Init}, depends_on: [a] }}", "a b")]
    [TestCase($"a: {{ {Sidecar} }}, b: {{ {Init}, profiles: [debug] }}", "a")]
    public void Init_containers_start_first_unless_they_depend_on_a_sidecar(string services, string names)
    {
        var plan = Plan(services, web: "depends_on: [a]");
        var spec = plan.Services.Single().Spec;
        Assert.That(string.Join(' ', spec.TaskTemplate!.Pod!.Containers!.Select(one => one.Name)), Is.EqualTo(names));
        Assert.That(spec.Labels!.Keys, Has.None.Contain("depends"));
        Assert.That(plan.Warnings, Is.Empty);
    }

    [TestCase($"a: {{ {Sidecar}, ports: ['80:80'] }}", "a.ports: applies to the whole task")]
    [TestCase($"a: {{ {Sidecar}, deploy: {{ replicas: 2 }} }}", "a.deploy.replicas: applies to the whole task")]
    [TestCase($"a: {{ {Sidecar}, deploy: {{ labels: [team=a] }} }}", "team applies to the whole task")]
    [TestCase($"a: {{ {Sidecar}, restart: 'no' }}", "a.restart: applies to the whole task")]
    [TestCase($"a: {{ {Sidecar}, depends_on: [web] }}", "start before web")]
    [TestCase($"a: {{ {Init}, depends_on: [db] }}, db: {{ image: d }}", "move this entry to web")]
    [TestCase($"a: {{ {Init}, depends_on: [a] }}", "dependency cycle")]
    [TestCase($"a: {{ {Init}, healthcheck: {{ test: 'true' }} }}", "does not apply to an init container")]
    [TestCase($"a: {{ {Init} }}, A: {{ {Init} }}", "another container of web has the name a")]
    [TestCase($"a: {{ {Init} }}, b: {{ image: x, volumes_from: [a] }}", "a container in the tasks of web")]
    [TestCase($"main: {{ {Init} }}", "not a valid container name")]
    [TestCase("a: { image: x, x-swarmnet-pod: { of: wep, kind: init } }", "service wep is not defined")]
    [TestCase("a: { image: x, x-swarmnet-pod: { of: a, kind: init } }", "not a service of its own")]
    [TestCase("a: { image: x, x-swarmnet-pod: { of: web } }", "of and kind are required")]
    [TestCase("a: { image: x, secrets: [{ source: pw, env: A, target: b }] }", "cannot be combined with target")]
    public void What_makes_no_sense_is_refused_with_its_line(string services, string error) => Assert.That(
        () => Plan(services),
        Throws.TypeOf<ComposeException>().With.Message.Contains(error).And.Message.Contains("compose.yml:2"));

    [Test]
    public void A_hook_that_cannot_run_as_written_is_a_warning()
    {
        var plan = Plan("", web: "pre_stop: [{ command: a, user: root }]");
        Assert.That(plan.Services.Single().Spec.Labels!.Keys, Has.None.EqualTo("swarmnet.pre-stop"));
        Assert.That(plan.Warnings.Single().ToString(), Does.Contain("pre_stop: has no effect"));
    }

    private static StackPlan Plan(string services, string web = "") => StackPlanner.Plan(new ComposeInput
    {
        Name = "shop", Files = ["/project/compose.yml"], Folder = "/project", Home = "/", Variable = _ => null,
        ReadFile = path => path != "/project/compose.yml" ? null : Encoding.UTF8.GetBytes($$"""
            services: { web: { image: web, {{web}} },
              {{services}} }
            volumes: { tmp: { driver: swarmnet.scratch, driver_opts: { medium: memory, size: 1k } } }
            secrets: { pw: { external: true } }
            """),
    });
}
