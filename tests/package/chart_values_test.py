"""Every value of the Helm chart takes effect or is refused. This only renders the chart.

usage: chart_values_test.py HELM [unittest arguments]
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import yaml

HERE = pathlib.Path(__file__).resolve().parent
CHART = HERE.parents[1] / "contrib/helm/stele"
RELEASED_VALUES = HERE / "golden/values-0.3.0.yaml"

# The first name of each is the one that the refusal must mention.
REFUSED = """
    backup.uri=s3://b/p  replicacount=3  auth.client.secureTranport=true  auth.token.type=jwt
    metrics.serviceMonitor.enable=true  networkPolcy.allowExternal=false  sidecars={x}
    networkPolicy.allowExternl=false  networkPolicy.allowExternal=no  configuration=x
    volumePermissions.enabled=true  podAntiAffinityPreset=Hard  containerPorts.client=4001
    forceNewClusterOnPod=store-etcd-2  auth.rbac.enabled=yes  auth.enabled=true
    auth.rbac.enabled=false,auth.rbac.create=true  auth.rbac.enabled=false,auth.rbac.rootPassword=x
    auth.rbac.allowNoneAuthentication=false,auth.rbac.create=false
    pdb.maxUnavailable=1,pdb.minAvailable=2  networkPolicy.ingressNSMatchLabels=x
    podAntiAffinityPreset=hard,affinity.podAntiAffinity.a=b
""".split() + ["auth.client.caFilename=ca.crt,auth.client.secureTransport=true,"
               "auth.client.existingSecret=tls,auth.rbac.create=false"]
WITHOUT_EFFECT = """
    volumePermissions.enabled=false,volumePermissions.image.tag=1  configuration=  sidecars=null
    removeMemberOnContainerTermination=false  global.sibling.value=1  enabled=true
    podManagementPolicy=Parallel  networkPolicy.enabled=false,networkPolicy.allowExternal=false
    disasterRecovery.enabled=false,disasterRecovery.pvc.size=2Gi  auth.rbac.create=true
""".split()
BACKUP_JOB = "backup.url=s3://b/p,resizeJob.enabled=false"  # the tests see one object of each kind
EFFECTS = {
    "podAntiAffinityPreset=hard": "requiredDuringScheduling",
    "podAntiAffinityPreset=hard,affinity.nodeAffinity.a=b": "requiredDuringScheduling",
    "nodeAffinityPreset.type=hard,nodeAffinityPreset.key=a,nodeAffinityPreset.values={b}":
        "nodeSelectorTerms",
    f"{BACKUP_JOB},backup.s3VirtualHosted=true": "--s3-virtual-hosted",
    f"{BACKUP_JOB},backup.s3InstanceRole=true": "--s3-instance-role",
    f"{BACKUP_JOB},backup.s3Encryption=AES256": "--s3-encryption=AES256",
    f"{BACKUP_JOB},backup.verifyEvery=1h": "--verify-every=1h",
    f"{BACKUP_JOB},backup.unencrypted=true": "--unencrypted",
    f"{BACKUP_JOB},backup.sameDisk=true": "--same-disk",
    f"{BACKUP_JOB},restore.from=s3://b/p": "--take-over",
    "pdb.minAvailable=51%": "minAvailable: 51%",
    "pdb.maxUnavailable=0": "maxUnavailable: 0",
    "replicaCount=2": "maxUnavailable: 0",
    "metrics.podMonitor.enabled=true": "kind: PodMonitor",
    "livenessProbe.timeoutSeconds=77": "timeoutSeconds: 77",
    "serviceAccount.name=store": "serviceAccountName",
    "updateStrategy.type=OnDelete": "OnDelete",
    "networkPolicy.allowExternalEgress=false": "port: 53",
    "auth.client.secureTransport=true,auth.client.existingSecret=tls": "--cacert",
}


def render(values, *words, chart=CHART):
    return subprocess.run(
        [HELM, "template", "store", chart, "--set=image.repository=stele", f"--set={values}",
         *words], capture_output=True, text=True, timeout=120, check=False)


class ChartValuesTest(unittest.TestCase):
    def objects(self, values, *words, chart=CHART):
        """By kind, without the Secret, whose password is random."""
        done = render(values, *words, chart=chart)
        self.assertEqual(done.returncode, 0, done.stderr)
        return {each["kind"]: each for each in yaml.safe_load_all(done.stdout)
                if each and each["kind"] != "Secret"}

    def scratch(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_refusals_name_the_value_and_the_way_out(self):
        for values in REFUSED:
            with self.subTest(values):
                error = render(values).stderr
                self.assertIn(f"  {values.partition('=')[0]}: ", error)
                self.assertIn("allowIgnoredValues", error)
                self.objects(values + ",allowIgnoredValues=true")

    def test_a_list_allows_only_what_it_names(self):
        self.objects("prefix=/a,tls.verify=true,allowIgnoredValues={prefix,tls}")
        self.assertIn("prefixes: ", render("prefixes=/a,allowIgnoredValues={prefix}").stderr)

    def test_values_that_are_off_or_hold_anyway(self):
        plain = self.objects("")
        for values in WITHOUT_EFFECT:
            with self.subTest(values):
                self.assertEqual(self.objects(values), plain)

    def test_effects(self):
        plain = yaml.dump(self.objects(""))
        for values, text in EFFECTS.items():
            with self.subTest(values):
                self.assertNotIn(text, plain)
                self.assertIn(text, yaml.dump(self.objects(values)))

    def test_released_values(self):
        self.assertEqual(self.objects("", f"--values={RELEASED_VALUES}"), self.objects(""))
        # --reuse-values replaces the chart's defaults with those of the installed release.
        chart = shutil.copytree(CHART, self.scratch() / "stele")
        shutil.copy(RELEASED_VALUES, chart / "values.yaml")
        for values in "", "auth.rbac.enabled=false", "networkPolicy.enabled=true", *EFFECTS:
            self.assertEqual(self.objects(values, chart=chart), self.objects(values))

    def test_as_a_dependency(self):
        parent = self.scratch()
        shutil.copytree(CHART, parent / "charts/stele", symlinks=True)
        (parent / "Chart.yaml").write_text(yaml.dump({
            "apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [
                {"name": "stele", "version": "*", "alias": "etcd", "condition": "etcd.enabled"}]}))
        values = "etcd.enabled=true,etcd.image.repository=stele,global.imageRegistry=r,global.a=b"
        self.assertIn("r/stele:", yaml.dump(self.objects(values, chart=parent)))
        self.assertIn("backup.uri", render(values + ",etcd.backup.uri=x", chart=parent).stderr)
        self.assertEqual(self.objects("etcd.enabled=false,etcd.backup.uri=x", chart=parent), {})

        (parent / "templates").mkdir()
        (parent / "templates/names.yaml").write_text("""kind: Names
store: {{ include "common.names.fullname" .Subcharts.etcd }}
secret: {{ include "etcd.secretName" .Subcharts.etcd }}
own: {{ include "common.names.name" . }}""")
        objects = self.objects(values, chart=parent)
        self.assertEqual(objects["Names"], {
            "kind": "Names", "store": objects["StatefulSet"]["metadata"]["name"],
            "secret": "store-etcd", "own": "parent"})
        library = parent / "charts/sibling/charts/common"
        (library / "templates").mkdir(parents=True)
        for chart in library, library.parents[1]:
            (chart / "Chart.yaml").write_text(f"apiVersion: v2\nname: {chart.name}\nversion: 1.0.0")
        (library / "templates/_names.tpl").write_text('{{ define "common.names.name" }}x{{ end }}')
        self.assertEqual(self.objects(values, chart=parent)["Names"]["own"], "x")

    def test_network_policy(self):
        objects = self.objects("networkPolicy.allowExternal=false,"
                               "networkPolicy.ingressPodMatchLabels.web=true")

        def selects(selector, labels):
            return selector["matchLabels"].items() <= labels.items() and all(
                labels.get(each["key"]) in each["values"]
                for each in selector.get("matchExpressions", []))

        def ports(labels):
            return {port["port"] for rule in objects["NetworkPolicy"]["spec"]["ingress"]
                    if any(selects(each["podSelector"], labels) for each in rule["from"])
                    for port in rule["ports"]}

        member, hook = (objects[kind]["spec"]["template"]["metadata"]["labels"]
                        for kind in ("StatefulSet", "Job"))
        self.assertEqual(ports(member), {2379, 2380})
        for labels in hook, {"store-etcd-client": "true"}, {"web": "true"}:
            self.assertEqual(ports(labels), {2379})
        self.assertEqual(ports({"app.kubernetes.io/instance": "store"}), set())

    def test_hooks_get_labels_annotations_and_limits(self):
        pod = self.objects("podLabels.team=a,podAnnotations.mesh=in,podAnnotations.b=c,"
                           "hooks.podAnnotations.mesh=out")["Job"]["spec"]["template"]
        self.assertEqual(pod["metadata"]["labels"]["team"], "a")
        self.assertEqual(pod["metadata"]["annotations"], {"mesh": "out", "b": "c"})
        self.assertIn("limits", pod["spec"]["containers"][0]["resources"])

    def test_openshift_chooses_the_user(self):
        openshift = "--api-versions=security.openshift.io/v1"
        self.assertNotIn("1001", yaml.dump(self.objects("", openshift)))
        for values in ("global.compatibility.openshift.adaptSecurityContext=disabled",
                       "containerSecurityContext.runAsUser=7"):
            self.assertIn("runAsUser", yaml.dump(self.objects(values, openshift)))

    def test_tmp_is_mounted_once(self):
        for values in "", "extraVolumeMounts[0].name=own,extraVolumeMounts[0].mountPath=/tmp":
            self.assertEqual(yaml.dump(self.objects(values)).count("mountPath: /tmp"), 1)


if __name__ == "__main__":
    HELM = sys.argv.pop(1)
    unittest.main()
