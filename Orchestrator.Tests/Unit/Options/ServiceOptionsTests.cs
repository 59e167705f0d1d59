using Orchestrator.Client.Specs;
using Orchestrator.Control.Services;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Options;

public sealed class ServiceOptionsTests
{
    [Test]
    public void Every_option_has_a_valid_default_and_flags()
    {
        var create = SpecBuilder.CreateOptions().Select(flag => flag.Name).ToArray();
        var update = SpecBuilder.UpdateOptions().Select(flag => flag.Name).ToArray();
        Assert.That(create, Is.Unique);
        Assert.That(update, Is.Unique);
        foreach (var option in ServiceOptions.All)
        {
            Assert.That(option.Label, Does.StartWith(LabelNames.Prefix));
            Assert.That(option.Validate(option.Default), Is.Null);
            Assert.That(create, Does.Contain(option.Flag));
            Assert.That(update, Does.Contain(option.Flag).Or.Contain(option.Flag + "-add"));
        }
    }

    [Test]
    public void The_manual_lists_the_declared_options()
    {
        const string Header = "| label | flag | value | default | description |\n|---|---|---|---|---|\n";
        var path = Path.Combine(SourceTree.RootDirectory, "docs/reference/settings.md");
        var manual = File.ReadAllText(path);
        var start = manual.IndexOf(Header, StringComparison.Ordinal) + Header.Length;
        Assert.That(start, Is.GreaterThan(Header.Length), "the table's header is missing");
        var end = manual.IndexOf("\n\n", start, StringComparison.Ordinal);
        var rows = string.Join('\n', ServiceOptions.All.OrderBy(option => option.Label, StringComparer.Ordinal).Select(Row));
        if (Environment.GetEnvironmentVariable("REWRITE") == "1")
            File.WriteAllText(path, manual[..start] + rows + manual[end..]);
        else
            Assert.That(manual[start..end], Is.EqualTo(rows), "run this test with REWRITE=1");

        static string Row(ServiceOption option) =>
            $"| `{option.Label}` | `{option.Flag}` | {option.Type.Name.Replace("|", ", ", StringComparison.Ordinal)} "
            + $"| {option.Default} | {option.Help.Replace("*", @"\*", StringComparison.Ordinal)}."
            + (option.JobsOnly ? " Jobs only." : "") + (option.ReplacesTasks ? " Replaces tasks." : "")
            + (option.AllowedOnContainer ? " Also a container label." : "") + " |";
    }

    [TestCase("network-from=db volumes-from=db:ro", true)]
    [TestCase("exclusive=true ready.tcp=80 live.cmd=x live.retries=3 ready.timeout=x live.unknown=1", true)]
    [TestCase("exclusive=false exclusive=yes pull=missing publish-not-ready=false unknown=1", false)]
    [TestCase("strategy=random affinities=[] priority=1 preempt=true rebalance=auto balance=source", false)]
    [TestCase("schedule=@daily schedule.timezone=UTC schedule.concurrency=forbid schedule.missed=skip", false)]
    [TestCase("backoff-limit=1 ttl-after-finished=1h", false)]
    [TestCase("pull=always pull=never pull=x", false)]
    [TestCase("depends-on=db update-canary=0 update-deadline=1m max-unavailable=1 reschedule=0s", false)]
    [TestCase("volume-failover=false publish-not-ready=true", false)]
    public void Stored_labels_keep_their_template_identity(string labels, bool replacesTasks)
    {
        foreach (var label in labels.Split(' '))
        {
            var spec = Spec(label);
            Assert.That(TemplateIdentity.AreEquivalent(spec, Spec("")), Is.EqualTo(!replacesTasks), label);
        }
    }

    [Test]
    public void Invalid_stored_values_keep_their_meaning()
    {
        var spec = Spec("priority=1001 strategy=x update-deadline=0s max-unavailable=-1 reschedule=x depends-on=db:x "
            + "schedule.missed=x volumes-from=db:x,log,LOG:ro live.tcp=80 live.interval=1ms live.retries=0", "network-from=DB");
        var cluster = new ClusterSpec { Labels = Labels("reschedule-after=never") };
        Assert.That(ServiceOptions.Priority.Of(spec), Is.Zero);
        Assert.That(ServiceOptions.Strategy.Of(spec), Is.Null);
        Assert.That(ServiceOptions.UpdateDeadline.Of(spec), Is.EqualTo(TimeSpan.FromMinutes(10)));
        Assert.That(ServiceOptions.MaxUnavailable.Of(spec), Is.Null);
        Assert.That(ServiceOptions.RunMissed.Of(spec), Is.True);
        Assert.That(Rescheduling.Of(spec, cluster), Is.EqualTo(TimeSpan.Zero));
        Assert.That(Rescheduling.Of(Spec(""), cluster), Is.Null);
        Assert.That(ServiceOptions.DependsOn.Of(spec).Single(), Is.EqualTo(new StartAfter("db", StartCondition.Started)));
        Assert.That(Dependencies.Of(spec).ToArray(), Is.EqualTo(new Dependency[]
        {
            new("DB") { Network = true, Volumes = true }, new("log") { Volumes = true, ReadOnly = true },
        }));
        var times = ServiceOptions.Liveness.Read(spec.Labels)!.Timing;
        Assert.That((times.Interval, times.Retries), Is.EqualTo((TimeSpan.FromMilliseconds(1), 3)));
    }

    [TestCase("", 600)]
    [TestCase("depends-on=a,b volumes-from=c update-deadline=90s priority=5 exclusive=true", 99)]
    public void Repeated_reads_allocate_nothing(string labels, int sum)
    {
        var spec = Spec(labels);
        Read();
        var before = GC.GetAllocatedBytesForCurrentThread();
        var read = Read();
        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.Zero);
        Assert.That(read, Is.EqualTo(sum));

        int Read() => ServiceOptions.DependsOn.Of(spec).Length + Dependencies.Of(spec).Length + ServiceOptions.Priority.Of(spec)
            + (int)ServiceOptions.UpdateDeadline.Of(spec).TotalSeconds + (ServiceOptions.Exclusive.Of(spec) ? 1 : 0);
    }

    [Test]
    public void Random_values_are_accepted_or_refused_by_label_name()
    {
        string[] pieces = ["", " ", ",", ":", "/", "-", ".", "0", "80", "99999999999999999999", "h", "ms", "db", "ro", "[\"", "\"]", "\\ud800", "\ud800", "\0", "http://", "true"];
        var random = new Random(1);
        foreach (var option in ServiceOptions.All)
            for (var round = 0; round < 300; round++)
            {
                var text = string.Concat(random.GetItems(pieces, random.Next(5)));
                Assert.That(option.Validate(text), Is.Null.Or.StartWith($"label {option.Label}: invalid value"));
            }
    }

    [TestCase("exclusiv=true", "", "unknown service label swarmnet.exclusiv. Did you mean swarmnet.exclusive?")]
    [TestCase("timezone=UTC", "", "unknown service label swarmnet.timezone. Did you mean swarmnet.schedule.timezone?")]
    [TestCase("owner=ann", "", "unknown service label swarmnet.owner: remove it, or give it a prefix other than swarmnet")]
    [TestCase("", "afinities=[]", "unknown container label swarmnet.afinities. Did you mean swarmnet.affinities?")]
    [TestCase("", "exclusive=true", "container label swarmnet.exclusive has no effect: set it as a service label (--label, or deploy.labels in a Compose file)")]
    [TestCase("down-after=9s", "", "service label swarmnet.down-after has no effect: set it as a cluster label")]
    [TestCase("slots=1", "", "service label swarmnet.slots has no effect: set it as a node label")]
    public void A_label_without_effect_is_described(string service, string container, string advice) =>
        Assert.That(IneffectiveLabels.Of(Spec(service, container)).Single(), Is.EqualTo(advice));

    [Test]
    public void Effective_and_generated_labels_are_accepted() => Assert.That(
        IneffectiveLabels.Of(Spec("exclusive=true unapplied=runtime", "exclusive=true network-from=db task.id=a")),
        Is.Empty);

    [Test]
    public void Only_the_labels_that_a_service_can_carry_are_accepted_on_one() => Assert.That(
        from field in typeof(LabelNames).GetFields()
        let label = (string)field.GetRawConstantValue()!
        where label.StartsWith(LabelNames.Prefix, StringComparison.Ordinal)
        where !IneffectiveLabels.Of(Spec($"{label[LabelNames.Prefix.Length..]}=1")).Any()
        select label,
        Is.EquivalentTo(new[] { LabelNames.Semantics, LabelNames.Unapplied, LabelNames.Deferred, LabelNames.CreateSources }));

    private static ServiceSpec Spec(string service, string container = "") => new()
    {
        Name = "web",
        Labels = Labels(service),
        Template = new TaskTemplate { Container = new ContainerSpec { Image = "web:1", Labels = Labels(container) } },
    };

    private static ImmutableSortedDictionary<string, string> Labels(string pairs) => StringMap.Empty.AddRange(
        pairs.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('='))
            .Select(pair => KeyValuePair.Create(LabelNames.Prefix + pair[0], pair[1])));
}
