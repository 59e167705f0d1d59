using static Orchestrator.Tests.Integration.Operations.Generated.ShellOperation;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>The life cycles of objects other than the stack and its data.</summary>
internal static class AdministrationOperations
{
    private const string AsUser = "SWARMNET_HOST=$API SWARMNET_CA_CERT=ca.pem SWARMNET_TOKEN=$(cat $N.token)";

    public static readonly ImmutableArray<Operation> All =
    [
        Lines("users", $"""
            swarmnet role create $N --allow read:service
            swarmnet user create $N --role $N --token >$N.token
            {AsUser} swarmnet service ls
            {AsUser} fails swarmnet secret ls
            swarmnet role update --allow read:secret $N
            {AsUser} swarmnet secret ls
            swarmnet user revoke --all $N
            {AsUser} fails swarmnet service ls
            swarmnet user issue $N --token >$N.token
            swarmnet user update --role-add viewer --role-rm $N $N
            {AsUser} swarmnet service ls
            swarmnet role rm $N
            swarmnet user rm $N
            {AsUser} fails swarmnet service ls
            """),
        Lines("namespaces", """
            swarmnet namespace create --quota-tasks $ONE $N
            swarmnet network create $N && swarmnet network share $N $N
            fails swarmnet -n $N service create -d --name $N --replicas 4 --network $N busybox:local
            swarmnet namespace update --quota-tasks none $N
            swarmnet network unshare $N $N && swarmnet network rm $N
            swarmnet namespace rm $N
            swarmnet namespace ls | fails grep -w $N
            """),
        Lines("service-names", """
            swarmnet network create $N
            for v in 1 2; do swarmnet service create -q --name $N-$v --network $N -e VERSION=$v shop/app:1 app web || exit; done
            swarmnet service-name create $N --network $N --service $N-1
            eventually 'swarmnet exec $N-2 wget -qO- $N | grep ^1'
            swarmnet service-name update $N --service-add $N-2 --service-rm $N-1
            eventually 'swarmnet exec $N-1 wget -qO- $N | grep ^2'
            swarmnet service-name rm $N && swarmnet service rm $N-1 $N-2
            eventually 'swarmnet network rm $N'
            """),
        Lines("jobs", """
            swarmnet service-account create $N --role viewer
            swarmnet service create -q --name $N --mode replicated-job --service-account $N shop/app:1 wget -qO- $CLIENT/$N/
            swarmnet service run $N
            [ $(grep -c "url:/$N/" reports) -ge 2 ]
            swarmnet service rm $N
            eventually 'swarmnet service-account rm $N'
            """),
        Lines("files", """
            swarmnet service create -q --name $N --init shop/app:1 app worker
            seq ${ONE}000 >$N && swarmnet cp $N $N:/tmp/file
            swarmnet exec $N cat /tmp/file | cmp - $N
            swarmnet service rm $N
            """),
        Lines("containers", """
            swarmnet service create -q --name $N --mount source=$N,target=/data --mount type=tmpfs,target=/scratch shop/app:1 app worker
            swarmnet volume backup --repository $PWD/$N-backups --password-secret restic $N && swarmnet volume backup $N
            eventually 'swarmnet exec -u 1000 $N touch /scratch/file'
            docker ps -q --filter label=com.docker.swarm.service.name=$N >$N && docker stop $(cat $N)
            eventually 'swarmnet exec $N true'
            fails docker start $(cat $N)
            swarmnet service rm $N && swarmnet volume backup --rm $N
            """),
        Lines("unmounted-repository", """
            swarmnet service create -q --name $N --constraint node.hostname==host1 --mount source=$N,target=/data shop/app:1 app db
            mkdir $N && mount -t tmpfs -o size=16m $N $N
            swarmnet volume backup --repository $PWD/$N --password-secret restic --consistency live --schedule @yearly $N && swarmnet volume backup $N
            eventually 'umount $N'
            for _ in $(seq 0 $ONE); do fails swarmnet volume backup $N; done; swarmnet doctor | grep "no repository at $PWD/$N"
            swarmnet volume backup --accept $N
            swarmnet service rm $N && swarmnet volume backup --rm $N
            """),
        Lines("manifests", """
            manifest $N 1 | swarmnet apply -f - && swarmnet rollout status deployment/$N
            manifest $N 2 | swarmnet apply -f - && swarmnet rollout status deployment/$N
            swarmnet rollout undo deployment/$N && swarmnet rollout status deployment/$N
            swarmnet rollout restart deployment/$N && swarmnet rollout status deployment/$N
            swarmnet exec $N wget -qO- 127.0.0.1 | grep ^1
            swarmnet delete deployment $N
            fails swarmnet get deployment $N
            """),
        Lines("webhooks", """
            swarmnet webhook create --url $CLIENT/$N/ --event config.create $N
            echo x | swarmnet config create $N -
            eventually 'grep "url:/$N/" reports'
            eventually 'swarmnet webhook deliveries $N | grep -Eom1 "^[0-9]+-[0-9]+" >$N'
            swarmnet webhook redeliver $N $(cat $N) && swarmnet webhook test $N
            eventually '[ $(grep -c "url:/$N/" reports) -ge 2 ]'
            swarmnet webhook rm $N && swarmnet config rm $N
            swarmnet service webhook tool && swarmnet service webhook --rm $(swarmnet service webhook --ls -q tool)
            """),
        Lines("images", """
            docker -H $ENGINE tag shop/app:1 shop/$N:1 && DOCKER_HOST=$ENGINE swarmnet image push -q shop/$N:1
            swarmnet service create -q --name $N --mode global-job shop/$N:1 true
            swarmnet service rm $N && swarmnet image untag shop/$N:1
            """),
        Lines("settings", """
            swarmnet update --task-history-limit $((ONE + 2)) --snapshot-interval ${ONE}00
            swarmnet gateway update --trusted-proxy-add 198.51.100.$ONE/32
            swarmnet gateway inspect | grep 198.51.100.$ONE
            swarmnet certificate settings --acme-email $N@example.com
            swarmnet access update --allow-registry all
            swarmnet log-level info
            """),
        Lines("rotate-keys", """
            swarmnet join-token -q worker >$N && swarmnet join-token --rotate worker
            swarmnet join-token -q worker | fails cmp -s - $N
            swarmnet rotate-key
            swarmnet certificate renew tool.test
            swarmnet ca >$N && swarmnet ca --rotate -q
            swarmnet ca | fails cmp -s - $N
            """),
    ];
}
